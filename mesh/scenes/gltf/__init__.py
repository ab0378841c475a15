"""Reads glTF 2.0, with one module for each concept of the format. Import the modules; the package itself loads nothing."""
