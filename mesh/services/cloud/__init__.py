"""Cloud machines on demand. `mesh/cloud` makes the decisions.

pool        runs the autoscaler, on an admin's node
providers   the interface of a source of machines, and the owner's two commands
slurm       the provider that submits Slurm jobs
commands    runs the providers' commands
troubles    the problems of a pool whose machines do not start, join or stop
survey      reads the waiting work and the machines from a node
renderers   predicts what the workers can render
runs        records each machine's run in the history
temporary   stops an idle node, and hands over its results
"""
