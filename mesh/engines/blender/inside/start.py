"""Given to a Blender by `mesh/engines/blender/program.py`, with the numbers of two pipes and the name of a module beside
this file, whose functions answer what is asked."""

import os
import sys
from importlib import import_module

# Blender resets fluid domains on several threads, with Python scripts that share their variables. If Python switches from
# one such script to another, a grid outlives its solver and Blender aborts. The scripts take far less than a second.
sys.setswitchinterval(1)
sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import_module("inside.threads").limit_threads()
rpc = import_module("inside.rpc")
sys.path.pop()
rpc.serve(*sys.argv[-3:])
