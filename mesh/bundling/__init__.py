"""Packs the Blender add-on, alone or as an extension that carries the node. See docs/design/extension.md.

addon_files.py   the add-on's own files, and reproducible zip archives
platforms.py     the names of the platforms
targets.py       the Pythons of Blender on each platform: their wheel tags and environment markers
pip.py           runs pip
downloads.py     the wheels of those requirements, from the package index or the cache
wheels.py        the wheels that go into the extension: this program's, and smaller copies of the others
cpp_runtime.py   the C++ runtime that those wheels need on Windows
extension.py     the extension's manifest and archive
encoder.py       the process that downloads PyAV, which no extension contains
__main__.py      the process that builds an extension for the web page
"""
