"""What a watched job file may not do unless the node's owner allows it, and how advice is worded for its author."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from mesh.config.watch import WatchConfig
from mesh.engines.registry import renderers
from mesh.errors import MessagePart, as_marked
from mesh.jobs.inputs.job_files.reading import BadJobFile, JobEntry
from mesh.jobs.planning.wishes import renderer_of
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.keys import Permission
from mesh.jobs.spec.options import keys_for
from mesh.jobs.spec.permissions import PermissionNeed, permission_needs


def refusals(entry: JobEntry, spec: JobSpec, config: WatchConfig) -> Iterator[BadJobFile]:
    """Yield an error for each restriction that the entry breaks. No file is opened. Raises BadOption."""
    renderer, root = renderer_of(spec), Path(config.folder).expanduser()
    for need in permission_needs(spec, renderer, root, "the watched folder"):
        is_allowed, setting = _granted(need, config)
        if not is_allowed:
            place = entry.keys[need.key].place if need.key in entry.keys else entry.place
            unless = f", unless the node's owner sets {setting} under [[watch]]" if setting else ""
            yield BadJobFile(place, f"A watched job file cannot {need.action}{unless}.")


def _granted(need: PermissionNeed, config: WatchConfig) -> tuple[bool, str]:
    """Return whether the owner has allowed it, and the setting that does so."""
    match need.permission:
        case Permission.WRITE:  # a path outside the folder is a need of its own
            return True, ""
        case Permission.OUTSIDE:
            return config.allow_outside, "allow_outside"
        case Permission.SCRIPTS:
            return config.allow_scripts, "allow_scripts"
        case Permission.TEMPLATE:
            return need.subject in config.allow_templates, "allow_templates"
        case Permission.CHECKOUT:
            return need.subject in config.allow_repositories, "its URL in allow_repositories"
    return False, ""


def in_terms_of_keys(message: str) -> str:
    """Word the parts that are options of `mesh submit` as the keys of a job file."""
    keys = {f"--{one.flag}": one for renderer in renderers() for one in keys_for(renderer)}
    keys["-o"] = keys["--output"]

    def words(part: MessagePart) -> str:
        flag, _, value = part.option.partition(" ")
        key = keys.get(flag.removesuffix("="))
        if key is None:
            return part.text
        if key.is_switch:
            return f"{key.flag} = true"
        if value:
            return f'{key.flag} = "{value}"'
        return f"{key.flag} = " if flag.endswith("=") else f"the key {key.flag}"

    return "".join(map(words, as_marked(message).parts))
