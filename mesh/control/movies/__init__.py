"""Submits the jobs that make a movie, and serves finished movies.

wish         what the user asks for, and the checks that come before any work
sources      the frames of a job or of a folder
packaged     the frames and the sound of a DCP or an IMF package
planning     the two jobs: one encodes the segments, and one joins them and is delivered
submitting   submits them from a command, with the ordinary routes for jobs
service      submits them in the node, and finds and reads a job's finished movie
interface    what the routes need of the node
routes       the endpoints, with byte ranges for players
bodies       their requests and responses
client       the methods of `Client` for them
"""
