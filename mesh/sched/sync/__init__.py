"""Replication: how jobs, edits, ledger entries and claims get from node to node."""
