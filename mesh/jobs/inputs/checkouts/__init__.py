"""Checks out scenes from version control. This runs in the submitting command, with the user's own tools and credentials.

repository.py       validates URLs and revisions, and separates credentials from a URL
tool.py             runs `git` or `svn`, and the interface that both systems implement
git.py, svn.py      the commands of each system
working_copies.py   the working copies that are kept between jobs, their locks, and recovery after an interruption
"""
