"""Opens, finds, changes and replaces jobs on a node.

opening                  makes a job of a request whose files are stored
bakes                    finds or opens the bake that a render job reads
request_host             gives the requests that wait access to the jobs
finding, history         finds the job or node that a user names; a job's results and attempts
named_shots              loads the histories of the shots that a name stands for
terms                    turns terms and changes into the scheduler's policy and edits
added_dependencies       refuses an edit of `after` that would leave a job with old frames
actions                  cancels, pauses, resumes, retries and edits a job and its parts
operations               rerenders and deletes a job and its parts
resubmitting             replaces a job and its parts by new ones
outdating                records which dependents an operation makes outdated
rerender, successor      checks the frames to render again; builds the request for a job that replaces another
"""
