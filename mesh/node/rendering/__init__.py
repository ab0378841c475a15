"""Renders units with the engines of `mesh/engines`.

executor            performs Render effects and stores the results
scene_folders       unpacks scenes for renderers
installed           lists the engine builds on this machine
engine_discovery    finds new builds in the background
"""
