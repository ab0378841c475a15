"""Follows jobs until they end, and reports their progress.

waiting        the second half of a command that submits: its jobs, then their movies and packages
ended_jobs     what it has seen of their results
follow         writes the frames of several jobs at once
interrupting   the question after Ctrl-C
following      one job that is followed, and the advice for fetching its frames later
node_writing   waits for the frames, movies and packages that the node writes
brief_progress their progress, if there are many
stuck          finds jobs that can no longer start, and those that were resubmitted
reports        chooses one of the next three
live_report    progress as a live view
line_report    progress as lines of text
json_report    progress as JSON lines
report         what these have in common
summary        what is printed when a job has ended
remarks        notes on frames that look wrong or are late
delivering     a job's destination on this machine
bake_progress  the progress of a bake
log_follow     a renderer's log as it grows
"""
