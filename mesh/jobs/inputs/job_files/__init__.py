"""Job files: TOML files that hold the options of `mesh submit` for one job or many.

reading   parses a file into entries, and remembers the line of each key
specs     turns an entry into a `JobSpec`
"""
