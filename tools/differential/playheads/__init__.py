"""Finds out which kinds of animation Blender evaluates afresh for each frame, by rendering each from two playheads.

stage      the scene that all subjects build on, and how they are registered     (runs in Blender)
objects    subjects: every type of object, and its data                          (runs in Blender)
stacks     subjects: every modifier and constraint                               (runs in Blender)
nodes      subjects: materials, geometry nodes and the compositor                (runs in Blender)
relations  subjects: custom properties, drivers, the NLA and simulations         (runs in Blender)
hidden     subjects: the data that read a hidden object                          (runs in Blender)
animator   animates a subject, saves it at two playheads, and renders both       (runs in Blender)
trials     finds the properties that make the renders differ, and writes the list
"""
