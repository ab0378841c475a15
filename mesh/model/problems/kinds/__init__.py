"""The words of every kind of problem, in one file for each area. `mesh/model/problems/kind.py` shows how to declare one."""
