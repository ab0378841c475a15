"""Watched folders. The node starts `python -m mesh.cli.watching` for each (`mesh/services/watchers.py`).

These processes are clients of the control API, like any command. docs/design/job-sources.md explains the protocol.

scanner.py       finds job files that are due, and keeps their status up to date
claims.py        the files by which nodes agree who submits a job file
status.py        the status file beside each job file
attempt.py       one attempt at a job file: holds the claim while a child process submits it
submission.py    that child process
restrictions.py  what a watched job file may not do
lifetime.py      ends a process with its parent
"""
