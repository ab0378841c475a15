"""The owner's permission to render without a sandbox (`mesh/config/consent.py`), as part of the control API."""
