"""The Blenders, and the long-lived processes that build scenes and references with them."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from multiprocessing.connection import wait
from pathlib import Path
from typing import Any

from tools.harness.system_blender import NEWEST, set_up

ROOT = Path(__file__).parents[2]
_MAX_SECONDS = 240
_START = (
    f"import sys, bpy; sys.path.insert(0, {str(ROOT)!r}); "  # `shot.py` needs bpy to be loaded first
    "from tools.differential import inside; inside.serve()"
)


class BlenderFailed(Exception):
    """Blender is not installed, or it could not build or render a scene by itself."""


def find_blender(name: str) -> Path:
    """The program for `debian`, `newest`, or a version that `mesh engines install` knows. Raises BlenderFailed."""
    if name != "debian":
        return set_up(NEWEST if name == "newest" else name)
    if not (program := shutil.which("blender")):
        raise BlenderFailed("There is no blender in PATH. Run `sudo apt-get install blender`.")
    return Path(program)


class Blender:
    """Blender reads its colour configuration once, so this keeps a process for each set of variables."""

    def __init__(self, program: Path, log: Path, card: Mapping[str, str] | None = None) -> None:
        """With the variables of a software `card`, all scenes are rendered on that."""
        self.program, self._log = program, log
        self.card = card or {}
        self._processes: dict[str, _Process] = {}
        description = self.call("describe", {})
        self.version: str = description["version"]
        self.basic_abilities = frozenset[str](description["abilities"])

    @cached_property
    def abilities(self) -> frozenset[str]:
        """These include fluids. Trying them costs a bake, or a crash and a new process."""
        with suppress(BlenderFailed):
            if self.call("try_fluids", {})["baked"]:
                return self.basic_abilities | {"fluids"}
        return self.basic_abilities

    def call(self, function: str, variables: Mapping[str, str], **arguments: object) -> Any:
        """Call a function of `inside.py`. Raises BlenderFailed."""
        answer = self._process(variables).ask((function, arguments))
        if "error" in answer:
            raise BlenderFailed(answer["error"])
        return answer

    def close(self) -> None:
        """End all processes. The next request starts a new one."""
        while self._processes:
            self._processes.popitem()[1].close()

    def _process(self, variables: Mapping[str, str]) -> _Process:
        name = json.dumps(variables)
        if name not in self._processes or not self._processes[name].is_running:
            self._processes[name] = _Process(self.program, {**self.card, **variables}, self._log)
        return self._processes[name]


class _Process:
    def __init__(self, program: Path, variables: Mapping[str, str], log: Path) -> None:
        self._log = log
        (their_input, our_output), (our_input, their_output) = os.pipe(), os.pipe()
        self._requests, self._answers = os.fdopen(our_output, "w", buffering=1), os.fdopen(our_input)
        options = (
            "--background",
            "--factory-startup",
            "--enable-autoexec",
            "--threads",
            "1",
            "--python-expr",
        )
        is_module = program.name.startswith("python")
        script = ("-c", _START) if is_module else (*options, _START, "--")
        with log.open("ab") as output:
            self._process = subprocess.Popen(
                (program, *script, str(their_input), str(their_output)),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env={**os.environ, **variables},
                pass_fds=(their_input, their_output),
            )
        os.close(their_input)
        os.close(their_output)

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    def ask(self, request: object) -> Any:
        print(json.dumps(request), file=self._requests)
        if wait([self._answers.fileno()], _MAX_SECONDS) and (line := self._answers.readline()):
            return json.loads(line)
        self.close()
        raise BlenderFailed(f"Blender crashed or did not answer. Its output is in {self._log}.")

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
        self._requests.close()
        self._answers.close()
