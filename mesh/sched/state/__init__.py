"""The scheduler's state on this node: its jobs, its peers, and the estimates that are derived from both."""
