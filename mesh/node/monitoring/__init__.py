"""What users and clients can observe of a running node.

event_log          the latest events
event_messages     formats the state machines' notifications as events
revision           lets clients wait for a change of status
progress           keeps displayed progress from moving backwards
internal_errors    reports bugs without stopping the node
service_health     which services have failed
service_tasks      the tasks of a service, and the error for a request while it is down
"""
