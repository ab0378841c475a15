"""Runs the live machine (`mesh/live`) beside a node.

service     feeds the machine, and performs its effects
renderer    fetches and opens one session's scene, and renders it in the sandbox
display     turns a picture into the pixels that a client asks for
"""
