"""The part of the control API that reports on the farm: history, checks, notifications and metrics.

interface       what the routes need from a node
service         implements that for a real node
history_csv     formats the history for spreadsheets
metrics         formats the status for Prometheus
metrics_port    serves only the metrics, on a port of their own
"""
