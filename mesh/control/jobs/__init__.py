"""The control API's operations that replace, repeat or remove jobs: resubmit, rerender and delete.

bodies       their requests and responses
routes       their endpoints
client       their methods of `Client`
operations   carries them out on a real node
rerender     checks the frames that are to be rendered again
successor    builds the request for a job that replaces another
"""
