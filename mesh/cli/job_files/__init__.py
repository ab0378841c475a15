"""Job files: TOML files that hold the options of `mesh submit` for one job or many.

reading.py    parses a file into entries, and remembers the line of each key
arguments.py  turns an entry into a command line, using the options that the submit command declares
planning.py   orders the entries by their dependencies, and plans each like a command line
"""
