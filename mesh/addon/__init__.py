"""The add-on for Blender, which `mesh addon` packs (`mesh/cli/local/addon.py`): GPL, as Blender asks of add-ons, and never imported here."""
