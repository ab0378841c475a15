"""Passes a message to the add-on as the control API does."""

from mesh.addon.render_mesh.messages import Message
from mesh.api.convert import to_json
from mesh.errors import MeshError, as_marked


def received(text: str | MeshError) -> Message:
    return Message(to_json(as_marked(text).parts))
