"""The endpoints of the control API, with one module for each resource. `table` lists them all."""
