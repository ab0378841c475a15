"""Requests that cannot become jobs yet. docs/design/requests.md explains the design.

Without I/O:

request        the stored record
lifecycle      its events and its transition table
schedule       which blocked requests are due for an attempt
dependencies   whether a request has to wait for jobs or for an earlier request
views          a request as a row of the job list, and in other responses

With I/O:

service        what the control API asks: add, edit, cancel and delete a request, and admit its jobs
runner         the one loop, which starts attempts and records their results
attempt        one attempt: calls `plan_and_submit`, and returns the result as an event
awaited_files  why the files of a request have not arrived
silent_drives  notices that the drive of an attempt hangs
specs          the spec of each kind of request
store          applies events, and keeps the records on disk
formats        the records' JSON, including that of earlier releases
inbox          the folder in which the Blender add-on leaves its presses
presses        reads one of them
watched        takes the reports of folder watchers, which make their own attempts
host           what these modules need from the node
errors         what users are told
"""
