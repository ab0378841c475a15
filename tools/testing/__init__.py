"""The parts of the test runner, `python -m tools.tests`.

suites       which files belong to `make test`, to `make test-system` and to CI's core
imports      which modules a test file can reach
recent       orders test files by how recently their subjects have changed
system       runs the system tests beside their installations
installing   what the system tests need
command      the pytest command, with its workers and their networks
limits       a pytest plugin: the time limits of a test and of CI
workers      a pytest plugin: assigns files to workers, also after one has crashed
results      a pytest plugin: records which files have passed or failed
"""
