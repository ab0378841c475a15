"""The text of a systemd unit, and of the polkit rule that goes with a system unit."""

from __future__ import annotations

import json
import re

from mesh.system.service_types import ServiceDefinition

MARK = "Written by `mesh service install`, which replaces this file."


def unit_text(service: ServiceDefinition, user: str | None) -> str:
    """Return a system unit that runs as `user`, or a user unit if that is None."""
    command = " ".join(_quoted(word) for word in service.command[:1])
    command += "".join(f" {_quoted(word).replace('$', '$$')}" for word in service.command[1:])
    # A user's service manager has no network target. The node itself waits for its address.
    network = [] if user is None else ["Wants=network-online.target", "After=network-online.target"]
    lines = [
        f"# {MARK} Put your own changes in a drop-in, with `systemctl edit`.",
        "[Unit]",
        f"Description={service.description}",
        *network,
        "StartLimitIntervalSec=600",
        "StartLimitBurst=20",
        "",
        "[Service]",
        "Type=exec",
        *([] if user is None else [f"User={user}"]),
        *(f"Environment={_quoted(f'{name}={value}')}" for name, value in service.environment.items()),
        f"ExecStart={command}",
        "Restart=on-failure",
        "RestartSec=5",
        f"RestartPreventExitStatus={service.final_exit_code}",
        "# Only the node gets SIGTERM, so that it can hand over its work before its renderers end.",
        "KillMode=mixed",
        "# A renderer that runs out of memory must not stop the node.",
        "OOMPolicy=continue",
        "",
        "[Install]",
        f"WantedBy={'default' if user is None else 'multi-user'}.target",
    ]
    return "\n".join(lines) + "\n"


def sleep_rule(user: str) -> str:
    """Return a rule that lets `user` block sleep without being logged in, which polkit refuses by default."""
    return f"""\
// {MARK}
polkit.addRule(function (action, subject) {{
    if (action.id == "org.freedesktop.login1.inhibit-block-sleep" && subject.user == {json.dumps(user)}) {{
        return polkit.Result.YES;
    }}
}});
"""


def _quoted(text: str) -> str:
    """Quote one word as systemd.syntax(7) specifies."""
    escaped = re.sub(r'["\\\x00-\x1f\x7f]', lambda found: f"\\x{ord(found[0]):02x}", text)
    return '"' + escaped.replace("%", "%%") + '"'
