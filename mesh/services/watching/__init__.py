"""Watched folders. docs/design/job-sources.md explains the protocol.

service        in the node: runs one watcher process for each folder, and logs what it reports
watcher        that process. It and its children are clients of the control API, like any command.
scanner        finds job files that are due, and keeps their status up to date
claims         the files by which nodes agree which of them submits a job file
status         the status file beside each job file
attempt        one attempt at a job file: holds the claim while a child process submits it
request        what that child process is given
submission     that child process, and what it adds to `plan_and_submit`
history        decides which jobs of a file were submitted before
waiting_shots  lists its waiting shots among the node's requests
restrictions   what a watched job file may not do, and advice in its terms
"""
