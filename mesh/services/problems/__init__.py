"""Collects the problems of the node and its services for every view (docs/design/problems.md).

collector       the one list of problems
drives          the problems of drives, from those of the jobs that wait for them
full_disks      one problem for each full disk, which agrees with those of the jobs
sources         what reports problems of other subjects than jobs
unsettled_jobs  the jobs that may have a problem, so that finished ones cost nothing
"""
