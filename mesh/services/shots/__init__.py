"""Lists this machine's shots for the control API, and compares them with their files on request (docs/design/shots.md).

service   answers the routes, and limits how often visitors can cause a check
rows      adds to the status of a job what its row must say about its shot
worker    the process that makes one check
"""
