"""Submits the jobs that make a movie. This runs in the client, and uses the ordinary routes for jobs.

wish.py         what the user asks for, and the checks that come before any work
sources.py      the frames of a job or of a folder
submitting.py   the two jobs: one encodes the segments, and one joins them and is delivered
"""
