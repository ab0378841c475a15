"""Finds the time since the last keyboard or mouse input, from terminals, X11, GNOME and logind. No keystroke is read.

Wayland lets no program watch input, so the compositor is asked if it is GNOME's. Other compositors, and every desktop that
belongs to another user, are known only through logind, which learns whether the session is idle or locked.
"""

from __future__ import annotations

import glob
import math
import os
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Protocol

TERMINALS = ("/dev/pts/[0-9]*", "/dev/tty[0-9]*")
RETRY_SECONDS = 10.0
_RESCAN_SECONDS = 5.0
_BUS_SECONDS = 1.0
_LOGIND = "org.freedesktop.login1"


class _Desktop(Protocol):
    def idle_seconds(self) -> float | None: ...

    def close(self) -> None: ...


class _X11:
    """Uses the MIT-SCREEN-SAVER extension. Xlib in C would end this process together with the X server."""

    def __init__(self) -> None:
        name = os.environ["DISPLAY"]
        from Xlib import xauth
        from Xlib.display import Display

        # It prints a warning if the authority file is empty. Redirecting `sys.stdout` would silence all other threads too.
        xauth.print = lambda *_: None
        self._display = Display(name)

    def idle_seconds(self) -> float | None:
        return float(self._display.screen().root.screensaver_query_info().idle / 1000)

    def close(self) -> None:
        self._display.close()


class _Bus:
    def __init__(self, bus: str) -> None:
        from jeepney.io.blocking import open_dbus_connection

        self._connection = open_dbus_connection(bus)

    def call(self, service: str, path: str, interface: str, method: str, *texts: str) -> Any:
        from jeepney import DBusAddress, MessageFlag, new_method_call
        from jeepney.wrappers import unwrap_msg

        message = new_method_call(
            DBusAddress(path, service, interface), method, "s" * len(texts) or None, texts
        )
        message.header.flags |= MessageFlag.no_auto_start
        return unwrap_msg(self._connection.send_and_get_reply(message, timeout=_BUS_SECONDS))[0]

    def close(self) -> None:
        self._connection.close()


class _Gnome(_Bus):
    def __init__(self) -> None:
        super().__init__(os.environ["DBUS_SESSION_BUS_ADDRESS"])

    def idle_seconds(self) -> float | None:
        name = "org.gnome.Mutter.IdleMonitor"
        return float(self.call(name, "/org/gnome/Mutter/IdleMonitor/Core", name, "GetIdletime") / 1000)


class _Logind(_Bus):
    """A desktop counts as used until it reports that it is idle or locked."""

    def __init__(self) -> None:
        super().__init__("SYSTEM")
        self.watched: tuple[str, ...] = ()
        """The types of this user's own sessions that a more exact source covers."""

    def idle_seconds(self) -> float | None:
        _, session = self._get("/org/freedesktop/login1/seat/seat0", "Seat", "ActiveSession")
        if session == "/":
            return None
        kind = self._get(session, "Session", "Type")
        if kind not in ("x11", "wayland") or self._get(session, "Session", "Class") != "user":
            return None
        if kind in self.watched and self._get(session, "Session", "User")[0] == os.getuid():
            return None
        if self._get(session, "Session", "IdleHint"):
            return max(0.0, time.time() - float(self._get(session, "Session", "IdleSinceHint")) / 1e6)
        return None if self._get(session, "Session", "LockedHint") else 0.0

    def _get(self, path: str, interface: str, name: str) -> Any:
        properties = "org.freedesktop.DBus.Properties"
        return self.call(_LOGIND, path, properties, "Get", f"{_LOGIND}.{interface}", name)[1]


class _Source:
    """A desktop that may be absent, end or start at any time."""

    def __init__(self, name: str, connect: Callable[[], _Desktop]) -> None:
        self.name = name
        self._connect = connect
        self._retry_at = -math.inf
        self.desktop: _Desktop | None = None

    def idle_seconds(self) -> float | None:
        try:
            if self.desktop is None and time.monotonic() >= self._retry_at:
                self.desktop = self._connect()
            return None if self.desktop is None else self.desktop.idle_seconds()
        except Exception:  # noqa: BLE001  # both libraries raise many unrelated types when a server is gone or refuses
            self.close()
            self._retry_at = time.monotonic() + RETRY_SECONDS
            return None

    def close(self) -> None:
        desktop, self.desktop = self.desktop, None
        if desktop is not None:
            with suppress(Exception):
                desktop.close()


class _Monitor:
    def __init__(self) -> None:
        self._x11, self._gnome = _Source("X11", _X11), _Source("GNOME", _Gnome)
        self._logind = _Source("logind", self._open_logind)
        self._terminals: list[str] = []
        self._rescan_at = -math.inf

    @property
    def sources(self) -> tuple[str, ...]:
        return ("terminals", *(one.name for one in (self._x11, self._gnome, self._logind) if one.desktop))

    def idle_seconds(self) -> float | None:
        ages = [self._terminal_idle_seconds(), self._x11.idle_seconds(), self._gnome.idle_seconds()]
        if isinstance(self._logind.desktop, _Logind):
            self._logind.desktop.watched = self._watched()
        ages.append(self._logind.idle_seconds())
        return min((age for age in ages if age is not None), default=None)

    def close(self) -> None:
        for source in (self._x11, self._gnome, self._logind):
            source.close()

    def _open_logind(self) -> _Logind:
        logind = _Logind()
        logind.watched = self._watched()
        return logind

    def _watched(self) -> tuple[str, ...]:
        """Under Wayland, X11 sees only the input of X11 programs."""
        return ("x11", "wayland") if self._gnome.desktop else ("x11",) if self._x11.desktop else ()

    def _terminal_idle_seconds(self) -> float | None:
        """The kernel sets a terminal's access time when a program reads input from it. `w` shows the same."""
        if time.monotonic() >= self._rescan_at:
            self._rescan_at = time.monotonic() + _RESCAN_SECONDS
            self._terminals = [path for pattern in TERMINALS for path in glob.glob(pattern)]
        latest = 0.0
        for path in self._terminals:
            with suppress(OSError):
                latest = max(latest, os.stat(path).st_atime)
        return max(0.0, time.time() - latest) if latest else None


def open_monitor() -> _Monitor:
    return _Monitor()
