"""Keeps programs working that were written against release b57ee70, when the built-in renderer was the only engine.

settings    converts its `RenderSettings` to the built-in engine's options and back
requests    its request bodies for submitting a job
"""
