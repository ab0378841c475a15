"""`JobSpec`, the one description of a request to render, and everything that derives from its fields.

job_spec          the fields, each with its help, its kind of value and the permission that it needs
keys              how a field is declared, and the same description for an engine's options
values            the kinds of value, and how they are read from text
options           the keys of a request for one engine, and the reader of their values
json_specs        specs from the API and from Python
arguments         specs from the arguments that a program would give to `mesh submit`
parts             the terms, the look and the other records that the fields amount to
package_options   the options of `mesh package`, which a spec takes too
package_values    reads those options from a spec
permissions       what a spec from a watched folder or an upload needs permission for
"""
