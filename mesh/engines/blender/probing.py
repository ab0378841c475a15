"""Finds out what a Blender can do by running it as a job would: in the same sandbox, with the same environment."""

from __future__ import annotations

import json
import logging
import os
import re
import subprocess
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.config.paths import Paths
from mesh.engines.blender.cards import Cards
from mesh.engines.sandbox.gpu_environment import driver_paths
from mesh.engines.sandbox.launch import launch, node_environment, wrapping
from mesh.engines.sandbox.setting import KEY, how_to_turn_off
from mesh.engines.support.exit_status import ExitCause
from mesh.lazy.dataclasses import dataclass
from mesh.model.needs import CARD_KINDS
from mesh.system import commands, locations, sandbox
from mesh.system.child import Child
from mesh.system.staging import staging_folder

logger = logging.getLogger(__name__)

_ENGINE = "blender"
_SECONDS = 180.0
"""The time limit for one question. A slow driver takes long to compile Eevee's shaders."""
_MAX_REFUSALS = 8
_MARK = "drivers-load-here"
"""See `_mark_trace` in `inside/machine.py`."""
_DENIED = re.compile("Permission denied|Operation not permitted|Read-only file system")
_UNUSABLE = {
    "old driver": "The driver of the card {name} ({kind}) is too old for this Blender, so jobs cannot use it. "
    "Update the driver. Blender names the version that it needs under Preferences > System.",
    "no adapter": "This build lacks the library for Intel cards (libur_adapter_level_zero), so jobs cannot use them. "
    "Run `mesh engines install blender {series} --source blender.org`.",
}
"""The messages for the reasons that `devices` in `inside/machine.py` gives."""
_CRASHES = (
    "The {kind} driver fails when it starts, so jobs cannot use its cards. Update or remove that driver, "
    "or list only the other kinds in `devices` under [engines.blender]. {error}"
)

Questions = Mapping[str, Mapping[str, object]]
"""Functions of `inside/machine.py`, each with its arguments."""


@dataclass(frozen=True, slots=True)
class Answer:
    value: Any = None
    error: str = ""
    log: tuple[str, ...] = ()
    seconds: float = 0.0
    exit_cause: ExitCause = ExitCause.ERROR


@dataclass(frozen=True, slots=True)
class Graphics:
    """What GPU jobs can use."""

    cards: Cards
    draws: bool
    """Whether Eevee and Workbench work."""
    blocked: tuple[tuple[str, str, str], ...]
    """The kind and name of each device that jobs cannot use, and a message for the owner."""
    integrated: tuple[str, ...]
    """The names of the cards that are part of the processor. They are only looked for beside another card."""
    cpu_jobs_draw: bool
    """Whether a graphics driver also loads in the stricter sandbox of a CPU job."""


@dataclass(frozen=True, slots=True)
class BlenderProber:
    program: str
    reads: tuple[str, ...]
    sandboxed: bool

    def ask(
        self,
        questions: Questions,
        *,
        gpu: bool = False,
        cache_name: str = "",
        seconds: float = _SECONDS,
        prefix: tuple[str, ...] = (),
    ) -> dict[str, Answer]:
        """Ask a new Blender each question. `prefix` is a command that runs the probe process."""
        request = {
            "program": self.program,
            "reads": (*self.reads, *(driver_paths(os.environ) if gpu else ())),
            "gpu": gpu,
            "cache_name": cache_name,
            "questions": questions,
            "seconds": seconds,
        }
        environment = node_environment(Paths.locate(), {_ENGINE: {KEY: self.sandboxed}})
        with staging_folder(prefix="mesh-blender-") as folder:
            how = launch("mesh.engines.blender.probe", folder, environment, json.dumps(request))
            command = (*prefix, *wrapping(_ENGINE, how.folder, environment), *how.command)
            last_line = _last_line(command, how.environment, how.folder)
        try:
            answers = {question: _answer(**fields) for question, fields in json.loads(last_line).items()}
        except ValueError:
            answers = {}
        unanswered = Answer(
            error=f"Blender could not be tested: {last_line or 'the probe process was killed'}"
        )
        return {question: answers.get(question, unanswered) for question in questions}

    def outside(self) -> BlenderProber:
        return replace(self, sandboxed=False)

    def why_not_started(self, answer: Answer) -> str:
        """Explain why the question `version` failed, and whether the sandbox is to blame."""
        if not self.sandboxed or answer.exit_cause is ExitCause.MEMORY:
            return answer.error
        if self.outside().ask({"version": {}})["version"].error:
            return answer.error
        return f"It starts {self._blame('version', answer, gpu=False)} {answer.error}"

    def graphics(self, series: str = "VERSION") -> Graphics:
        """`series` is this Blender's version in proposed commands, such as `4.5`."""
        # The run outside comes first. NVIDIA's driver creates its device files on first use, through a setuid
        # program that cannot work in the sandbox.
        listed, crashed = self.outside()._list_cards(CARD_KINDS)
        if len(crashed) == len(CARD_KINDS):  # no machine has every driver, so the cause is another
            logger.warning(
                "%s cannot use graphics cards on this machine: %s", self.program, crashed[CARD_KINDS[0]]
            )
            crashed = {}
        blocked = [(kind, "", _CRASHES.format(kind=kind, error=error)) for kind, error in crashed.items()]
        for kind, name, reason in listed.value.get("unusable", ()):
            blocked.append((kind, name, _UNUSABLE[reason].format(kind=kind, name=name, series=series)))
        kinds = [*dict.fromkeys(kind for kind, _ in _cards(listed))]
        devices = self._list_cards(kinds)[0] if self.sandboxed and kinds else listed
        if missing := Counter(_cards(listed)) - Counter(_cards(devices)):
            cause = self._blame("devices", devices, kinds=[*dict.fromkeys(kind for kind, _ in missing)])
            blocked += [(kind, name, f"The card {name} ({kind}) works {cause}") for kind, name in missing]
        drawing = self.ask({"graphics": {}}, gpu=True)["graphics"]
        if drawing.error:
            logger.warning("%s cannot use Eevee on this machine: %s", self.program, drawing.error)
        if name := self._better_driver_outside(drawing):
            blocked.append(("eevee", name, f"Eevee on {name} works {self._blame('graphics', drawing)}"))
        cards = _cards(devices)
        return Graphics(
            cards,
            _quality(drawing) > 0,
            tuple(blocked),
            self._integrated(cards),
            self._cpu_jobs_draw(drawing),
        )

    def _list_cards(self, kinds: Sequence[str]) -> tuple[Answer, dict[str, str]]:
        """Return the cards of the drivers that start, and the error of each kind whose driver does not."""
        together = self.ask({"devices": {"kinds": kinds}}, gpu=True)["devices"]
        if not together.error:
            return together, {}
        found: dict[str, list[Any]] = {}
        errors = {}
        for kind in kinds:
            alone = self.ask({"devices": {"kinds": [kind]}}, gpu=True)["devices"]
            if alone.error:
                errors[kind] = alone.error
            for key, entries in (alone.value or {}).items():
                found.setdefault(key, []).extend(entries)
        return Answer(found, log=together.log), errors

    def _integrated(self, cards: Cards) -> tuple[str, ...]:
        if len({name for _, name in cards}) < 2:
            return ()
        return tuple(self.ask({"integrated": {}}, gpu=True)["integrated"].value or ())

    def _cpu_jobs_draw(self, drawing: Answer) -> bool:
        """A software driver needs none of the access that only GPU jobs get."""
        if _quality(drawing) == 2 and self.sandboxed:
            # On macOS the attempt is known to abort, which would show the user a crash report.
            return locations.SYSTEM != "macos" and bool(self.ask({"has_driver": {}})["has_driver"].value)
        return _quality(drawing) > 0

    def _better_driver_outside(self, inside: Answer) -> str:
        """Return the name of a driver that draws only outside. EGL silently falls back to software rendering."""
        if not self.sandboxed or _quality(inside) >= (2 if sandbox.graphics_drivers() else 1):
            return ""
        outside = self.outside().ask({"graphics": {}}, gpu=True)["graphics"]
        return str(outside.value["name"]) if _quality(outside) > _quality(inside) else ""

    def _blame(self, question: str, answer: Answer, *, gpu: bool = True, **arguments: object) -> str:
        """Ask again under a tracer, and return the end of a message about what the sandbox refused."""
        if answer.exit_cause is ExitCause.MEMORY:
            return f"in one test but not in another, so jobs cannot use it. {answer.error}"
        refused: tuple[str, ...] = ()
        with staging_folder(prefix="mesh-trace-") as folder:
            log = Path(folder, "trace")
            if tracing := sandbox.tracing(log):
                self.ask({question: arguments}, gpu=gpu, prefix=tracing)
                refused = sandbox.refused(log, since=_MARK)
        refused = refused or tuple(filter(_DENIED.search, answer.log))
        if refused:
            cause = f"Refused: {'; '.join(refused[-_MAX_REFUSALS:])}."
        elif tracing:
            cause = "The refused access was not found."
        else:
            cause = commands.TRACER_ADVICE
        return f"only outside the sandbox, so jobs cannot use it. {cause} {how_to_turn_off(_ENGINE)}"


def _answer(value: object, error: str, log: list[str], seconds: float, exit_cause: str) -> Answer:
    return Answer(value, error, tuple(log), seconds, ExitCause(exit_cause))


def _cards(devices: Answer) -> Cards:
    return tuple((kind, name) for kind in CARD_KINDS for name in devices.value.get(kind, ()))


def _quality(drawing: Answer) -> int:
    """Return 0 if Blender cannot draw, 1 for a software driver and 2 for a card."""
    if not drawing.value or not drawing.value["draws"]:
        return 0
    return 1 if drawing.value["software"] else 2


def _last_line(command: tuple[str, ...], environment: Mapping[str, str], folder: Path) -> str:
    """Run a command, end everything that it started, and return the last line that it printed."""
    with Child(command, keep_input_open=True, stderr=subprocess.STDOUT, env=environment, cwd=folder) as child:
        output = child.read()
    child.wait()  # its folder is removed next
    return output.decode("utf-8", "replace").strip().rpartition("\n")[2]
