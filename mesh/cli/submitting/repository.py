"""The options --git, --svn and --rev: finds the repository and revision that the user means, and checks them out."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from mesh.cli.shared.common import telling
from mesh.config.paths import Paths
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.model.words import harmless
from mesh.scenes.pack import listed

if TYPE_CHECKING:  # most commands check nothing out
    from mesh.cli.submitting.flags import SubmitFlags
    from mesh.jobs.inputs.checkouts.repository import Repository
    from mesh.jobs.inputs.checkouts.tool import UserCopy
    from mesh.jobs.inputs.checkouts.working_copies import Checkout, WorkingCopies

Command = TypeVar("Command", bound=Callable[..., Any])

GUESS = "."
"""In place of a URL, it stands for the repository of the working copy that contains the scene."""
_COPIES = "mesh.working_copies"


class NoWorkingCopy(MeshError):
    """{folder} is not inside a {systems} working copy, so the repository cannot be guessed. Name it with --git URL or --svn URL."""

    exit_code = ExitCode.USAGE


class NotInRevision(MeshError):
    """{url} has no file {path} at revision {revision}. Give a path inside the repository, and commit the file if it is new."""

    exit_code = ExitCode.USAGE


def repository_options(command: Command) -> Command:
    """Add --git, --svn and --rev."""
    for decorate in (
        click.option(
            "--rev",
            metavar="REV",
            help="The branch, tag, commit or revision number to check out. Default: that of your working copy, or the newest.",
        ),
        click.option("--svn", metavar="URL", help="Like --git, for a Subversion repository."),
        click.option(
            "--git",
            metavar="URL",
            help="Check SCENE out from this Git repository, with Git LFS and submodules. In a working copy, leave out the URL.",
        ),
    ):
        command = decorate(command)
    return command


def check_out(scenes: Sequence[Path], flags: SubmitFlags) -> tuple[list[Path], SubmitFlags]:
    """Return the scenes in a kept working copy, and flags whose relative inputs start there too."""
    given = flags.given
    if given.get("git") is not None and given.get("svn") is not None:
        raise click.UsageError("--git and --svn cannot be used together.")
    if flags.wait_for_files or flags.scene_output:
        raise click.UsageError(
            "--wait-for-files and --scene-output cannot be used with --git, --svn or --rev."
        )
    repository, revision, own = _choose(flags.folder / scenes[0], flags)
    with telling(f"Checking out {repository.url}."):
        checkout = _working_copies().check_out(repository, revision)
    if own is not None and own.changes:
        changes = harmless(listed(own.changes))
        click.echo(f"Note: uncommitted changes in {own.root} are not rendered: {changes}", err=True)
    mistakes, found = Mistakes(), []
    for scene in scenes:
        with mistakes:
            found.append(_locate(scene, flags.folder, own, checkout))
    mistakes.tell()
    click.echo(f"Checked out revision {checkout.source.revision} of {repository.url}.", err=True)
    here = _within(flags.folder, own) or Path()
    return found, replace(flags, folder=checkout.root / here, checkout=checkout)


def release_checkouts() -> None:
    """Let other commands use the working copies. Call this once the node has all files."""
    if (copies := click.get_current_context().meta.get(_COPIES)) is not None:
        copies.release()


def _choose(scene: Path, flags: SubmitFlags) -> tuple[Repository, str, UserCopy | None]:
    """Return the repository, the revision, and the user's working copy of that repository if the command runs in one."""
    from mesh.jobs.inputs.checkouts.repository import check_revision, parse_repository
    from mesh.jobs.inputs.checkouts.working_copies import SYSTEMS

    systems = [system for system in SYSTEMS if flags.given.get(system) is not None] or list(SYSTEMS)
    url, revision = flags.given.get(systems[0]), flags.given.get("rev")
    folder = next(one for one in Path(os.path.abspath(scene)).parents if os.path.isdir(one))
    if url is None or url == GUESS:
        copies = [copy for system in systems if (copy := SYSTEMS[system].find_copy(folder, revision))]
        if not copies:
            raise NoWorkingCopy(folder=folder, systems=" or ".join(systems))
        innermost = max(copies, key=lambda copy: len(copy.root.parts))
        return innermost.repository, innermost.revision, innermost
    repository = parse_repository(systems[0], url, flags.folder)
    if revision is not None:
        check_revision(repository.system, revision)
    own = SYSTEMS[repository.system].find_copy(folder, None) if flags.may_guess else None
    if own is None or not own.repository.is_same(repository):
        return repository, revision or "HEAD", None
    return repository, revision or own.revision, own


def _locate(scene: Path, folder: Path, own: UserCopy | None, checkout: Checkout) -> Path:
    """In the user's working copy, a path is first taken from the current folder. Otherwise it starts at the repository's root."""
    for path in filter(None, (_within(folder / scene, own), scene)):
        file = Path(os.path.normpath(checkout.root / path))
        is_inside = file.is_relative_to(checkout.root) and os.path.isfile(file)
        if is_inside and file.resolve().is_relative_to(checkout.root.resolve()):  # it may be a link
            return file
    raise NotInRevision(url=checkout.source.url, path=scene, revision=checkout.source.revision)


def _within(path: Path, own: UserCopy | None) -> Path | None:
    """Return `path` relative to the root of the user's working copy, if it is inside."""
    real = Path(os.path.realpath(path))
    return real.relative_to(own.root) if own is not None and real.is_relative_to(own.root) else None


def _working_copies() -> WorkingCopies:
    from mesh.jobs.inputs.checkouts.working_copies import WorkingCopies

    context = click.get_current_context()
    if _COPIES not in context.meta:
        copies = WorkingCopies(Paths.locate().checkouts, lambda message: click.echo(message, err=True))
        context.meta[_COPIES] = copies
        context.find_root().call_on_close(copies.release)
    found = context.meta[_COPIES]
    assert isinstance(found, WorkingCopies)
    return found
