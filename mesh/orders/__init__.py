"""Signed orders to machines, and the rules that decide when this machine renders. docs/design/orders.md gives the reasons.

An admin, or a machine's own user, signs an order. Every node keeps it, so it reaches a machine that was off. The machine
applies it once, and answers in its signed profile.

    machine      the state machine, which connects the parts below
    exchange     spreads new records, and repairs differences between nodes
    local        applies the orders for this machine, and decides whether it renders, stops or restarts
    idle         decides whether the owner is using the machine
    book         the records that a node keeps, which are bounded for each machine
    authority    signatures, and who may give which order
    events       what goes in and what comes out
"""
