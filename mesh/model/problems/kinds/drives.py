"""Drives and watched folders of this machine."""

# The subject and the facts go into the problem, even if the words do not use them.

from __future__ import annotations

from mesh.model.problems.fix import advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.local_actions import accept_drive, forget_drive
from mesh.model.problems.problem import Outlook, ProblemSubject, SubjectKind
from mesh.model.words import listed, plural


def drive_at(mount: str) -> ProblemSubject:
    return ProblemSubject(SubjectKind.DRIVE, mount, mount)


@kind("drive-absent", Outlook.NEEDS_PERSON)
def absent(drive: ProblemSubject) -> Words:
    """A drive that jobs wait for is not mounted."""
    forget = forget_drive(drive.id).offer("If its files have moved to another disk for good, forget it")
    fixes = (advice("Mount it"), forget)
    return Words(f"Drive not mounted: {drive.name}", "it is not mounted, and jobs wait for it", fixes)


@kind("drive-swapped", Outlook.NEEDS_PERSON)
def swapped(drive: ProblemSubject) -> Words:
    """Another drive is mounted in place of one that jobs wait for."""
    fixes = (advice("Mount that drive"), accept_drive(drive.id).offer_instead("use this one instead"))
    return Words(
        f"Wrong drive at {drive.name}", "jobs wait for another drive than the one that is here now", fixes
    )


@kind("drive-silent", Outlook.NEEDS_PERSON)
def silent(drive: ProblemSubject) -> Words:
    """A drive or a file server has not answered a delivery or a request for over a minute."""
    check = advice("Check its cable or its server")
    return Words(f"Drive not responding: {drive.name}", "it has not answered for over a minute", (check,))


@kind("watched-folder-unreadable", Outlook.NEEDS_PERSON)
def folder_unreadable(folder: ProblemSubject, *, reason: str) -> Words:
    """A watched folder is missing or cannot be read."""
    fix = advice(
        "Mount or restore the folder, or correct `folder` under [[watch]] in mesh.toml and restart the node"
    )
    sentence = f"this watched folder cannot be scanned for job files: {reason}"
    return Words(f"Cannot read watched folder {folder.name}", sentence, (fix,))


@kind("watched-folder-silent", Outlook.NEEDS_PERSON)
def folder_silent(folder: ProblemSubject) -> Words:
    """The server of a watched folder has stopped answering."""
    sentence = "this watched folder has not answered for over a minute"
    fix = advice("Check its server, and watching resumes by itself")
    return Words(f"Watched folder hangs: {folder.name}", sentence, (fix,))


@kind("watched-folder-restarting", Outlook.PASSES)
def folder_restarting(folder: ProblemSubject) -> Words:
    """The process that watches a folder has exited, and the node starts it again."""
    return Words(f"Not watching {folder.name} for now", "its watcher has exited, and is started again")


@kind("watched-file-inaccessible", Outlook.NEEDS_PERSON)
def file_inaccessible(folder: ProblemSubject, *, name: str, reason: str) -> Words:
    """The node cannot read a job file or a subfolder of a watched folder, or cannot write the status beside a job file."""
    sentence = f"the node cannot read {name} in this watched folder, or cannot write beside it: {reason}"
    fix = advice(
        "Let the node's user read it and write to its folder, and check that the disk has space. Watching resumes by itself"
    )
    return Words(f"Cannot access {folder.name}/{name}", sentence, (fix,))


@kind("watched-files-refused", Outlook.NEEDS_PERSON)
def files_refused(folder: ProblemSubject, *, files: tuple[str, ...], error: str = "") -> Words:
    """Job files in a watched folder have errors. `error` is the first one of the first file."""
    count = len(files)
    names = listed(files) if count <= 3 else f"{', '.join(files[:3])} and others"
    sentence = f"{plural(count, 'job file')} in this watched folder cannot be submitted: {names}"
    if error:
        sentence = f'{sentence}; {"the error" if count == 1 else f"the error of {files[0]}"} is "{error}"'
    fix = advice("Fix the errors that the .status.json beside each file lists, and save the file again")
    return Words(f"{plural(count, 'job file')} refused in {folder.name}", sentence, (fix,))
