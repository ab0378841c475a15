"""Lists this machine's shots for the control API, and compares them with their files on request (docs/design/shots.md).

service   answers the routes, and limits how often visitors can cause a check
worker    the process that makes one check
"""
