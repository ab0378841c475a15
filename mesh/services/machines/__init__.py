"""Manages machines for the control API.

protocol    what the routes need
service     turns a request into signed orders, and reports their outcome
directory   finds machines by name, tag or site, including those that are off
settings    validates the settings of a request
"""
