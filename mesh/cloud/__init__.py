"""Decides when cloud machines start and stop. There is no I/O here; `mesh/services/cloud` performs the effects.

autoscaler   the state machine of the node that runs the owner's commands
demand       how many machines the waiting work would fill
billing      when an idle machine stops by itself, and what a run costs
"""
