"""Names the setting that may cure a sandboxed program's failure.

Only root can read the kernel's log of refusals, so the evidence is the program's output and the files that it was
seen to open, and how it ended. A failure without such evidence does not mention the sandbox.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from mesh.engines.file_map import first_few
from mesh.engines.support.exit_status import ExitCause
from mesh.model.bounds import cut_to_bytes
from mesh.model.words import size
from mesh.system import resources

_DENIED = r"(permission denied|not permitted|access is denied|EACCES|EPERM)"
_NO_DISPLAY = (
    r"(n.?t|unable to|failed to) (open|connect to)( the| an?)? (\w+ )?(display|x ?server|x11)"
    r"|(requires|needs) an? (X11|X server|display)|\b(X11|X server|xcb|xvfb)\b.*(requir|fail|refus|not )"
    r"|load the Qt platform plugin|\bDISPLAY\b.*(not set|missing)"
)
_NOT_INSTALLED = r"(cannot open shared object|no module named)(?!.*permission denied)|library not loaded"
_INSTALL = "install it on that machine. If it is installed, add its folder to `read`"
"""The loader reports a folder that the sandbox hides in the same words as a library that is absent."""
_SIGNS = (
    (_NOT_INSTALLED, _INSTALL),
    (
        _NO_DISPLAY,
        "the program needs a display, so choose its headless mode in `run` or `env`",
    ),
    (rf"\bdev/tcp/.*{_DENIED}", "add the server's TCP port to `ports`"),  # this is how bash connects
    (r"read-only file system|EROFS", "add the folder to `write`"),
    (
        r"name resolution|name or service not known|not resolve|getaddrinfo|unknown host",
        "add the server's TCP port to `ports`, and 53 for name look-ups",
    ),
    (
        rf"^(?=.*{_DENIED})(.*[\s'\"(=\u2018])?(/[\w.]|[a-z]:\\)|cannot open shared object",
        "add the folder to `read` or `write`",
    ),
    (
        rf"^(?=.*\b(connect|socket|network|port\b)).*{_DENIED}",
        "add the server's TCP port to `ports`",
    ),
    (r"(variable|\$\w+).*(not set|unset|missing|not defined)", "add the variable to `env` or `pass_env`"),
)
_NO_SERVER = re.compile(
    r"^(?=.*\b(licen[cs]|connect|socket|network)).*(denied|not permitted|fail|error|unable|not\b|unreachable)",
    re.IGNORECASE,
)
"""This is no evidence of a refusal: the server may be off, or have no free seats."""
_NO_SEATS = re.compile(
    r"\ball\b.{0,30}\b(licen[cs]es|seats)\b.{0,20}\b(in use|taken)|\bno free (licen[cs]e|seat)"
    r"|number of users already reached",
    re.IGNORECASE,
)
"""Only a server that was reached can report this."""
_NO_MEMORY = re.compile(
    r"""(?i: out.of.memory | cannot\ allocate\ memory | not\ enough\ memory | \boom.kill ) | bad_alloc | MemoryError
    | ^Killed(:\ 9)?\s*$ | :\ +\d+\ Killed\b   # what shells print about their child""",
    re.VERBOSE,
)
_MEMORY_LINES = 5
_HARMLESS = re.compile(r"/povray\.conf\b|/locale\.alias\b|/etc/gnutls/")
"""Programs also try these in a successful run."""
_MAX_LINE = 500
_LAST_LINES = 25
_MAX_REASON_BYTES, _MAX_QUOTE_BYTES = 500, 200
"""These leave space for the advice within the 1,000 bytes that the ledger keeps of a failure."""


def remedy_for(line: str) -> str | None:
    """Return the remedy if a line of output looks like a refusal."""
    found = (remedy for sign, remedy in _SIGNS if re.search(sign, line[:_MAX_LINE], re.IGNORECASE))
    return None if _HARMLESS.search(line[:_MAX_LINE]) else next(found, None)


def may_lack_port(line: str, *, has_ports: bool) -> bool:
    """Return whether a line is about a server, while the template allows no connection at all."""
    line = line[:_MAX_LINE]
    return not has_ports and bool(_NO_SERVER.search(line)) and not _NO_SEATS.search(line)


def explain_failure(
    template: str,
    reason: str,
    cause: ExitCause,
    lines: Sequence[str],
    refused: Sequence[str],
    *,
    is_sandboxed: bool,
    has_lost_files: bool,
    has_ports: bool = False,
) -> str:
    """Return the message for a failed run. `has_lost_files` says that the program may have needed a file in `refused`.

    A launcher may hide how its renderer ended, so the last lines of output count as well as the exit status.
    """
    if cause is ExitCause.MEMORY:
        return f"{cut_to_bytes(reason, _MAX_REASON_BYTES)} {_memory_advice()}"
    if cause is ExitCause.PROCESSOR:
        return reason  # it names the cause, and any earlier complaint was survived
    if any(_NO_MEMORY.search(line[:_MAX_LINE]) for line in lines[-_MEMORY_LINES:]):
        return f"{cut_to_bytes(reason, _MAX_REASON_BYTES)} It probably ran out of memory. {_memory_advice()}"
    if not is_sandboxed:
        return reason
    has_evidence = has_lost_files and not all(map(_HARMLESS.search, refused))
    is_suspect = has_evidence or cause is ExitCause.REFUSAL
    return advice(template, reason, lines, refused, is_suspect=is_suspect, has_ports=has_ports)


def _memory_advice() -> str:
    """It runs in the renderer's process, to which the node's limit looks like the machine's memory."""
    return (
        f"Renderers may use {size(resources.machine_memory())} on that machine. Render it on one with more memory, or, if that "
        "is a limit, raise it with `mesh machine set NODE --memory SIZE`."
    )


def advice(
    template: str,
    reason: str,
    lines: Sequence[str],
    refused: Sequence[str],
    *,
    is_suspect: bool = True,
    has_ports: bool = False,
) -> str:
    """Return the message for a failure. `lines` is the program's output, and `refused` the paths that it could not read.

    A refusal that the program has complained about comes first, because `reason` is often only its consequence. An early
    complaint does not count, because the program has continued after it. Without a complaint, the sandbox is mentioned only
    if it `is_suspect`, and the program has not ended with a complaint about its server.
    """
    reason, table = cut_to_bytes(reason, _MAX_REASON_BYTES), _table(template)
    lines, refused = lines[-_LAST_LINES:], [path for path in refused if not _HARMLESS.search(path)]
    output = "\n".join(lines)
    line = next((line for line in reversed(lines) if remedy_for(line)), "")
    # Programs continue without many of the system's settings, so an explicit complaint counts for more.
    named = [path for path in refused if re.search(rf"{re.escape(path)}(?![\w/])", line or output)]
    if named:
        cause = f"The sandbox refused to read {_few(named)}: add that to `read`"
    elif line:
        quoted = cut_to_bytes(line.strip(), _MAX_QUOTE_BYTES)
        if remedy_for(line) == _INSTALL:
            return f'A library or a module was not found ("{quoted}"): {_INSTALL} under {table}. {reason}'.rstrip()
        cause = f'The sandbox probably refused something ("{quoted}"): {remedy_for(line)}'
    elif any(_NO_SEATS.search(line[:_MAX_LINE]) for line in lines):
        return reason
    elif any(may_lack_port(line, has_ports=has_ports) for line in lines):
        return f"{reason} If it needs a server, add the server's TCP port to `ports` under {table}.".lstrip()
    elif not is_suspect or any(_NO_SERVER.search(line[:_MAX_LINE]) for line in lines[-1:]):
        return reason
    else:
        seen = f" The sandbox refused to read {_few(refused[::-1])}." if refused else ""
        settings = "`read`, `write`, `ports`, `env` or `sandbox = false`"
        return f"{reason}{seen} If it works outside the sandbox, set {settings} under {table}."
    return f"{cause}, or set `sandbox = false` under {table}. {reason}".rstrip()


def harmless_line_advice(template: str) -> str:
    return f"That line matches `fails_on`. If it is harmless, change that setting under {_table(template)}"


def differing_template_advice(template: str) -> str:
    return f"Correct {_table(template)}"


def refusal_warning(template: str, refused: Sequence[str]) -> str:
    return f"the sandbox refused to read {_few(refused)}. If the program needs that, add it to `read` under {_table(template)}"


def relative_warning(template: str, paths: Sequence[str]) -> str:
    return f"the program looked for {_few(paths)} only in its working folder. If it needs that, set `relative_paths = true` under {_table(template)}"


def _few(paths: Sequence[str]) -> str:
    return cut_to_bytes(first_few(paths), _MAX_QUOTE_BYTES)


def _table(template: str) -> str:
    return f"[engines.command.{template}] in that node's mesh.toml, and restart that node"
