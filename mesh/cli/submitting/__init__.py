"""The terminal's side of `mesh submit`. `mesh/jobs/planning` plans and submits the jobs.

command       builds the command's options from `JobSpec` and from the scene's renderer
words         finds job files and a missing URL among the words, before click parses them
planning      prints the planner's progress and notes, and the plan of a dry run
route         what the command adds to `plan_and_submit`
interrupted   what it reports after Ctrl-C
finishing     detaches from the submitted jobs, or follows them
updating      prints what `--update` does for each shot, and waits for the film
sent_request  collects what is known about the request's shots
outcomes      decides what has become of each shot, and what is left to do
summary       puts that into lines
farm          has a member's temporary node find the other machines, and leave a job with them
storing       prints the progress of uploads
"""
