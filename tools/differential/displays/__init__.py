"""A scene for each display that a Blender offers. Its movie must be the one that Blender alone writes."""
