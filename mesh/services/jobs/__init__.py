"""Opens, finds, changes and replaces jobs on a node.

opening                  makes a job of a request whose files are stored
bakes                    finds or opens the bake that a render job reads, and passes that job's edits on to it
pending, pending_shelf   jobs that wait for their files, and what is stored of them
finding, history         finds the job or node that a user names; a job's results and attempts
steering                 turns terms and changes into the scheduler's policy and edits
operations               resubmits, rerenders and deletes jobs
rerender, successor      checks the frames to render again; builds the request for a job that replaces another
"""
