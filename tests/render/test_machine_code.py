"""What compilers make of ray kernels where there is no AVX-512, as on most of AMD's processors.

Two things that cost much there and change no result, so that nobody would see the next compiler bring them back. The
code is read, not run: any x86 processor can compile for another.
"""

from __future__ import annotations

import os
import platform
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
from numba import typeof

from mesh.render.accel import assemble
from mesh.render.accel_build import build_binary, make_build_scratch
from mesh.render.accel_layout import Accel, Scratch, make_scratch
from mesh.render.accel_traverse import closest, occluded
from mesh.render.kernel import kernel
from mesh.render.vec3 import NOWHERE, Vec3

ZEN_3 = {"NUMBA_CPU_NAME": "znver3", "NUMBA_CPU_FEATURES": ""}
ROW_IN_FRAME = re.compile(r"^vmov[au]p[sd]\s.*(ymm\d+, -?\d*\(%r[sb]p|\(%r[sb]p\), %ymm)")
"""Moves a whole row between a register and the stack frame."""


@kernel
def ask(accel, scratch, answers):  # type: ignore[no-untyped-def]  # typed by numba
    """One query of each kind."""
    zero, one = np.float32(0.0), np.float32(1.0)
    answers[0] = closest(accel, NOWHERE, Vec3(one, one, one), zero, one, scratch).instance
    answers[1] = occluded(accel, NOWHERE, Vec3(one, one, one), zero, one, scratch)


def machine_code() -> str:
    """That of the builder and of both traversals; run by the tests below in another process."""
    boxes, numbers = np.empty((2, 8), np.float32), np.empty(2, np.int32)
    nothing: tuple[Accel, Scratch] = (
        assemble([], np.zeros(0, np.int32), np.zeros((0, 4, 4))),
        make_scratch(),
    )
    code = []
    for function, arguments in (
        (build_binary, (boxes, 8, boxes, numbers, numbers, make_build_scratch())),
        (ask, (*nothing, np.empty(2, np.int64))),
    ):
        function.compile(tuple(typeof(argument) for argument in arguments))
        code += function.inspect_asm().values()
    return "\n".join(code)


def functions_in(code: str) -> Iterator[tuple[str, list[str]]]:
    """The name and the instructions of each, without those by which Python calls them."""
    for part in re.split(r"^(?=_Z\S+:?$)", code, flags=re.MULTILINE)[1:]:
        name, *lines = part.splitlines()
        if not name.startswith("_ZN7cpython"):
            yield name, [line.strip() for line in lines if re.match(r"\t[a-z]", line)]


@pytest.fixture(scope="module")
def functions() -> list[tuple[str, list[str]]]:
    if platform.machine().lower() not in ("x86_64", "amd64"):
        pytest.skip("only an x86 processor compiles for others of its kind")
    # Kernels that were kept come without their text.
    environment = os.environ | ZEN_3 | {"NUMBA_CACHE_DIR": ""}
    done = subprocess.run(
        [sys.executable, "-c", f"from {__name__} import machine_code; print(machine_code())"],
        env=environment,
        cwd=Path(__file__).parents[2],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return list(functions_in(done.stdout))


def test_the_builder_writes_whole_rows(functions: list[tuple[str, list[str]]]) -> None:
    """A masked store takes AMD's processors 20 times as long as a plain one."""
    (builder,) = (code for name, code in functions if "build_binary" in name)
    assert any(line.startswith("vminps") for line in builder)
    assert [line for line in builder if "vmaskmov" in line] == []


def test_rows_in_the_frame_of_a_traversal_are_aligned(functions: list[tuple[str, list[str]]]) -> None:
    """One that crosses 32 bytes takes AMD's processors several times as long to store."""
    traversals = [code for name, code in functions if "traverse" in name]
    assert len(traversals) == 2
    for code in traversals:
        moves = [line for line in code if ROW_IN_FRAME.search(line)]
        assert moves
        assert [move for move in moves if not move.startswith("vmova")] == []
