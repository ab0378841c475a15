"""Lists this machine's shots for the control API, and compares them with their files on request (docs/design/shots.md).

service            answers the routes that list all shots
comparisons        compares the shots of one request, and repeats the answer while it is true
rows               adds to the status of a job what its row must say about its shot
films              answers the routes of the Film view, from these:
index              a row for each shot, from its records
follower           keeps comparisons true while somebody is looking
cut_shots          remembers across a restart which shots those have found cut
readers            which shots read each other's files
unrecorded         the shots of a job file that no record puts into its film
film_rows          joins those into a row, and leaves out what a visitor may not see
errands            limits the work that requests can cause
updates            queues the updates that the web page asks for
update_task        what the process of one is given
watched_films      has a watched film updated by its watcher
children           starts one of these processes
following_worker   checks the shots of some names. `followed` has its output.
updating_worker    updates shots as their job files or their records state them
previewing         its mode that only previews the update
caller             what those two plan with
comparing_worker   checks the shots of one request
comparison_report  what that process reports
"""
