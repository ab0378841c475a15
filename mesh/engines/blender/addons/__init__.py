"""The add-ons of a job.

reading     identifies the add-on in a file, folder or zip, and packs it. It never runs the add-on.
finding     finds an installed add-on by its name
offered     the add-ons that a machine's owner offers in mesh.toml
compiled    which machines can run an add-on's compiled code
planning    turns `--addon` into a job's files, options and needs
loading     installs and enables add-ons in a Blender that we have started
"""
