"""Submits scenes that arrive as one uploaded file: a scene with everything packed, or a zip of a project.

errors           the messages
service          keeps the uploads until they are submitted, discarded or expire
submitting       runs the planner for an upload
tasks            runs a task in a child process, and checks its answer
worker           that process: it unpacks a zip, or plans a job in the sandbox
archives         safe extraction of zips
"""
