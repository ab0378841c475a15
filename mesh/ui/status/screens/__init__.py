"""The screens of the status view. `base` has what they share, `viewed_job` what a job and its log share,
and `viewed_shots` what the two screens of shots share.
"""
