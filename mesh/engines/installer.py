"""What nodes and commands need in order to download Blender, or to enable a template that comes with mesh."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from mesh.engines.registry import engine
from mesh.model.builds import BLENDER

if TYPE_CHECKING:
    from mesh.engines.contract import Build, Wish
    from mesh.wire.gossip import EngineBuild


class Installer(Protocol):
    worker: str
    """The module that a node runs to install a version."""

    def install(self, version: str, tell: Callable[[str], None], source: str | None = None) -> None:
        """Install in this process, with the settings of mesh.toml. Raises MeshError."""

    def version_to_offer(self, wish: Wish[Any], farm: Sequence[str] | None, *, eager: bool) -> str:
        """Return the version without which a scene would be refused, or with `eager` its own version if that is missing.

        `farm` has each build once for every machine, or is None if those are unknown.
        """

    def expected_build(
        self,
        release: str,
        needs: Collection[str],
        present: Sequence[EngineBuild],
        settings: Mapping[str, object],
    ) -> EngineBuild:
        """Predict what this machine would offer of a job's `needs` after downloading a release."""

    def mark_used(self, releases: Collection[str]) -> None:
        """Record that jobs need these releases now, so that the disk limit spares them."""


@runtime_checkable
class _HasInstaller(Protocol):
    def installer(self) -> Installer: ...


@runtime_checkable
class ShippedTemplates(Protocol):
    """`settings` has a table for each engine. The methods raise MeshError."""

    def add_template(
        self, name: str, program: str | None, settings: Mapping[str, Mapping[str, object]]
    ) -> Build: ...

    def remove_template(self, name: str, settings: Mapping[str, Mapping[str, object]]) -> None: ...


def shipped_templates() -> ShippedTemplates:
    command = engine("command")
    assert isinstance(command, ShippedTemplates)
    return command


def blender_installer() -> Installer:
    blender = engine(BLENDER)
    assert isinstance(blender, _HasInstaller)
    return blender.installer()
