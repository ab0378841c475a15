"""The requests and responses of the control API, with one module for each resource. `core` has those of jobs and members."""
