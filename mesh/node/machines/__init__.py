"""The node's state machines. The simulator runs the same `core.py`.

core            routes events and notifications between the machines
factory         creates the machines
sched_config    converts the settings in mesh.toml for the scheduler
timers          runs the machines' timers under trio
"""
