"""The farm's journal: alerts, their receipts and the history of jobs. Every node has a copy.

These are sans-I/O state machines. `mesh/node/journal` feeds them and performs their effects.

    machine     routes events to the parts below
    notifier    decides when this node sends a notification
    leases      lets only one node of a group send at a time
    alerts      the journal entries for alerts and receipts
    replica     spreads entries to other nodes, and repairs what they missed
    context     the state that these parts share
    table       this node's copy of the entries
    events      the events and effects of these machines
"""
