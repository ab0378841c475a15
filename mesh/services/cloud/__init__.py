"""Cloud machines on demand. `mesh/cloud` makes the decisions.

pool        runs the owner's commands, on an admin's node
survey      reads the waiting work and the machines from a node
runs        records each machine's run in the history
temporary   stops the node of an idle cloud machine, on that machine itself
"""
