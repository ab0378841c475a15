"""What disks, power cuts and people make of files: each way leaves something that the program did not write."""

from __future__ import annotations

import random
import shutil
from collections.abc import Callable
from pathlib import Path

PAGE = 4096


def flip(path: Path, rng: random.Random) -> None:
    """A few bits, as rot has it."""
    data = bytearray(path.read_bytes())
    for _ in range(rng.choice((1, 1, 3, 50))):
        if data:
            data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
    path.write_bytes(data)


def truncate(path: Path, rng: random.Random) -> None:
    data = path.read_bytes()
    path.write_bytes(data[: rng.randrange(len(data) + 1)])


def empty(path: Path, _rng: random.Random) -> None:
    """As after a power cut, where a file's name was safe before its bytes."""
    path.write_bytes(b"")


def blank(path: Path, rng: random.Random) -> None:
    """Pages of zeros: sectors that were never written."""
    data = bytearray(path.read_bytes())
    pages = len(data) // PAGE + 1
    first = rng.randrange(pages) * PAGE
    hole = data[first : first + PAGE * rng.randrange(1, pages + 1)]
    data[first : first + len(hole)] = bytes(len(hole))
    path.write_bytes(data)


def scribble(path: Path, rng: random.Random) -> None:
    """Somebody else's bytes."""
    path.write_bytes(rng.randbytes(rng.choice((1, 100, 10_000))))


def delete(path: Path, _rng: random.Random) -> None:
    path.unlink()


def put_folder(path: Path, _rng: random.Random) -> None:
    """As containers do for a volume that was to be a file."""
    path.unlink()
    path.mkdir()
    (path / "inside").write_bytes(b"")


WAYS: tuple[Callable[[Path, random.Random], None], ...] = (
    flip,
    flip,
    flip,
    truncate,
    empty,
    blank,
    scribble,
    delete,
    put_folder,
)


def swap(one: Path, other: Path) -> None:
    """Each has the other's name."""
    between = one.with_name(f"{one.name}.between")
    shutil.move(one, between)
    shutil.move(other, one)
    shutil.move(between, other)


def spoil(path: Path, rng: random.Random) -> str:
    """Does one of these to a file; says which."""
    way = rng.choice(WAYS)
    way(path, rng)
    return f"{way.__name__} {path.name}"
