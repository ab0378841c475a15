"""The part of the control API that manages machines.

bodies      requests and answers
client      the methods of `Client`
routes      the endpoints, which call a node through `protocol`
service     turns a request into signed orders, and reports what became of them
directory   finds machines by name, tag or site, including those that are off
"""
