"""Follows the links of a scene's compositor from its outputs back to the nodes that feed them, also through groups."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

import bpy

from .outputs import compositors
from .overrides import is_animated

_MAIN_OUTPUTS = ("COMPOSITE", "GROUP_OUTPUT")
_SWITCHES = ("SWITCH", "INDEX_SWITCH", "MENU_SWITCH")


class CompositorGraph:
    """A snapshot of the links. Its sets hold the output sockets on which a result depends."""

    def __init__(self, scene: Any) -> None:
        self._incoming: dict[Any, dict[Any, list[Any]]] = {}
        self._group_results: dict[tuple[Any, str], set[Any]] = {}
        self._group_files: dict[Any, dict[Any, set[Any]]] = {}
        self.groups: set[Any] = set()
        """The group nodes on the way to an output."""
        self.pictures: list[set[Any]] = []
        """What the frame depends on, for each node that may be the one that writes it. Without any, it shows the render."""
        self.files: dict[Any, set[Any]] = {}
        """What each connected input of a File Output node depends on."""
        for tree in compositors(scene):
            for socket, sources in self._file_inputs(tree).items():
                self.files.setdefault(socket, set()).update(self._after_earlier_trees(tree, sources))
            if outputs := _output_nodes(tree):
                found = [self._feeding(tree, [node.inputs[0]]) for node in outputs]
                self.pictures = [self._after_earlier_trees(tree, sources) for sources in found]
            elif bpy.app.version >= (5, 0):
                self.pictures = [set()]  # the frame is empty then

    @property
    def used(self) -> set[Any]:
        """What any of the job's files depends on."""
        return set().union(*self.pictures, *self.files.values())

    def _after_earlier_trees(self, tree: Any, sources: set[Any]) -> set[Any]:
        """Since 5.3 a scene has a stack of trees. The input of the first is the render, and that of each other the result so far."""
        inputs = _group_inputs(tree, sources)
        return (sources - inputs).union(*self.pictures) if inputs and self.pictures else sources

    def _feeding(self, tree: Any, inputs: Iterable[Any]) -> set[Any]:
        """Return the output sockets on which these inputs of `tree` depend. Those of its Group Input nodes are among them."""
        incoming = self._links_of(tree)
        found: set[Any] = set()
        visited: set[Any] = set()
        pending = list(inputs)
        while pending:
            for socket in incoming.get(pending.pop(), ()):
                if socket in visited:
                    continue
                visited.add(socket)
                node = socket.node
                if node.mute or is_animated(node, "mute"):
                    pending += (link.from_socket for link in node.internal_links if link.to_socket == socket)
                if not _may_run(node):
                    continue
                if group := _group_of(node):
                    self.groups.add(node)
                    inner = self._group_result(group, socket.identifier)
                    found |= inner - _group_inputs(group, inner)
                    pending += _outer_inputs(node, inner)
                else:
                    found.add(socket)
                    pending += _read_inputs(node)
        return found

    def _group_result(self, group: Any, identifier: str) -> set[Any]:
        if (group, identifier) not in self._group_results:
            self._group_results[group, identifier] = set()  # a damaged file can have a group within itself
            results = (socket for node in _output_nodes(group) for socket in node.inputs)
            wanted = (socket for socket in results if socket.identifier == identifier)
            self._group_results[group, identifier] = self._feeding(group, wanted)
        return self._group_results[group, identifier]

    def _file_inputs(self, tree: Any) -> dict[Any, set[Any]]:
        if tree in self._group_files:
            return self._group_files[tree]
        self._group_files[tree] = {}  # as above
        found: dict[Any, set[Any]] = {}
        for node in filter(_may_run, tree.nodes):
            if node.type == "OUTPUT_FILE":
                found |= {socket: self._feeding(tree, [socket]) for socket in node.inputs if socket.is_linked}
            elif group := _group_of(node):
                for socket, inner in self._file_inputs(group).items():
                    self.groups.add(node)
                    outer = self._feeding(tree, _outer_inputs(node, inner))
                    found.setdefault(socket, set()).update(inner - _group_inputs(group, inner), outer)
        self._group_files[tree] = found
        return found

    def _links_of(self, tree: Any) -> dict[Any, list[Any]]:
        if tree not in self._incoming:
            self._incoming[tree] = {}
            for link in tree.links:
                if not link.is_muted:
                    self._incoming[tree].setdefault(link.to_socket, []).append(link.from_socket)
        return self._incoming[tree]


def _may_run(node: Any) -> bool:
    return not node.mute or is_animated(node, "mute")


def _read_inputs(node: Any) -> list[Any]:
    """A switch that has a fixed position reads only one input."""
    inputs = [socket for socket in node.inputs if socket.enabled]
    if node.type not in _SWITCHES:
        return inputs
    if len(inputs) == 2 and hasattr(node, "check"):  # older versions have no socket for the position
        return inputs if is_animated(node, "check") else [inputs[node.check]]
    selector, *choices = inputs
    if selector.is_linked or is_animated(selector, "default_value"):
        return inputs
    position = selector.default_value
    return [socket for index, socket in enumerate(choices) if position in (index, socket.name)]


def _group_of(node: Any) -> Any:
    return getattr(node, "node_tree", None)


def _output_nodes(tree: Any) -> list[Any]:
    """Python cannot see which of several Composite nodes is the active one, so all count."""
    outputs = (node for node in tree.nodes if node.type in _MAIN_OUTPUTS and node.inputs and _may_run(node))
    return [node for node in outputs if getattr(node, "is_active_output", True)]


def _group_inputs(tree: Any, sockets: set[Any]) -> set[Any]:
    return {socket for socket in sockets if socket.node.type == "GROUP_INPUT" and socket.id_data == tree}


def _outer_inputs(node: Any, inner: set[Any]) -> Iterator[Any]:
    """Yield the inputs of a group node that arrive at any of these sockets inside its group."""
    wanted = {socket.identifier for socket in _group_inputs(node.node_tree, inner)}
    return (socket for socket in node.inputs if socket.identifier in wanted)
