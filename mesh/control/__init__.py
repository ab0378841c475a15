"""The Python interface for scripts: `client.Client`, and the names that releases have published here.

Apart from `client`, each module is a thin adapter for code in `mesh/api` or `mesh/jobs`. Add nothing else here.
"""
