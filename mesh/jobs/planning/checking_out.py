"""Finds the repository and the revision that a spec means, and checks them out."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.errors import ExitCode, MeshError, Mistakes, marked
from mesh.jobs.inputs.checkouts import svn
from mesh.jobs.inputs.checkouts.repository import Repository, check_revision, parse_repository
from mesh.jobs.inputs.checkouts.tool import CheckoutFailed, UserCopy
from mesh.jobs.inputs.checkouts.working_copies import SYSTEMS, Checkout, WorkingCopies
from mesh.jobs.planning.caller import Caller
from mesh.jobs.spec.job_spec import GUESS, BadSpec, JobSpec
from mesh.model.words import harmless
from mesh.scenes.pack import listed


class NoWorkingCopy(MeshError):
    """{folder} is not inside a {systems} working copy, so the repository cannot be guessed. Name it with --git URL or --svn URL."""

    exit_code = ExitCode.USAGE


class NotInRevision(MeshError):
    """{url} has no file {path} at revision {revision}. Give a path inside the repository, and commit the file if it is new."""

    exit_code = ExitCode.USAGE


def check_out(spec: JobSpec, copies: WorkingCopies, caller: Caller) -> tuple[list[Path], Path, Checkout]:
    """Return the scenes in a kept working copy, and the folder there at which the spec's relative inputs start."""
    if spec.git is not None and spec.svn is not None:
        raise BadSpec(reason=marked("--git and --svn cannot be used together."))
    if spec.wait_for_files or spec.scene_output:
        raise BadSpec(
            reason=marked("--wait-for-files and --scene-output cannot be used with --git, --svn or --rev.")
        )
    folder = Path(spec.folder).absolute()
    repository, revision, own = _choose(spec, folder, may_guess=caller.may_guess)
    with caller.working(f"Checking out {repository.url}."):
        checkout = copies.check_out(repository, revision)
    for text, paths in _differences(spec, own, checkout):
        if paths:
            caller.note(PlanNote(NoteKind.SOURCE, f"{text}: {harmless(listed(paths))}"))
    mistakes, found = Mistakes(), []
    for file in spec.files:
        with mistakes:
            found.append(_locate(Path(file), folder, own, checkout))
    mistakes.tell()
    caller.say(f"Checked out revision {checkout.source.revision} of {repository.url}.")
    checkout = replace(checkout, user_root=own.root if own else None)
    return found, checkout.root / (_within(folder, own) or Path()), checkout


def _differences(
    spec: JobSpec, own: UserCopy | None, checkout: Checkout
) -> Iterator[tuple[str, Sequence[str]]]:
    """Yield each way in which the checkout may differ from what the user expects, with the files that do."""
    if own is not None:
        yield f"uncommitted changes in {own.root} are not rendered", own.changes
    if checkout.source.system != "svn":
        return
    if spec.rev is None and own is not None:
        text = f"revision {checkout.source.revision} is rendered, but {own.root} has other versions of these files"
        yield text, svn.other_versions(own, checkout.root)
    elif spec.rev not in (None, "HEAD"):
        text = marked("--rev does not apply to externals, so the newest versions of these files are rendered")
        yield text, svn.floating_files(checkout.root)


def _choose(spec: JobSpec, start: Path, *, may_guess: bool) -> tuple[Repository, str, UserCopy | None]:
    """Return the repository, the revision, and the user's working copy of that repository if the scene is in one."""
    systems = [system for system in SYSTEMS if getattr(spec, system) is not None] or list(SYSTEMS)
    url, revision = getattr(spec, systems[0]), spec.rev
    folder = next(one for one in Path(os.path.abspath(start / spec.files[0])).parents if os.path.isdir(one))
    if url is None or url == GUESS:
        copies = [copy for system in systems if (copy := SYSTEMS[system].find_copy(folder, revision))]
        if not copies:
            raise NoWorkingCopy(folder=folder, systems=" or ".join(systems))
        innermost = max(copies, key=lambda copy: len(copy.root.parts))
        return innermost.repository, innermost.revision, innermost
    repository = parse_repository(systems[0], url, start)
    if revision is not None:
        check_revision(repository.system, revision)
    try:
        own = SYSTEMS[repository.system].find_copy(folder, None) if may_guess else None
    except CheckoutFailed:  # the URL is enough
        own = None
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
