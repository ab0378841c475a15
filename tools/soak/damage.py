"""Ways to damage a file, as disks, power cuts and users do."""

from __future__ import annotations

import random
import shutil
from collections.abc import Callable
from pathlib import Path

PAGE = 4096


def flip(path: Path, rng: random.Random) -> None:
    """Flip a few bits, as bit rot does."""
    data = bytearray(path.read_bytes())
    for _ in range(rng.choice((1, 1, 3, 50))):
        if data:
            data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
    path.write_bytes(data)


def truncate(path: Path, rng: random.Random) -> None:
    data = path.read_bytes()
    path.write_bytes(data[: rng.randrange(len(data) + 1)])


def empty(path: Path, _rng: random.Random) -> None:
    """Empty the file, as a power cut does if the name reached the disk before the data."""
    path.write_bytes(b"")


def blank(path: Path, rng: random.Random) -> None:
    """Zero some pages, as if their sectors had never been written."""
    data = bytearray(path.read_bytes())
    pages = len(data) // PAGE + 1
    first = rng.randrange(pages) * PAGE
    hole = data[first : first + PAGE * rng.randrange(1, pages + 1)]
    data[first : first + len(hole)] = bytes(len(hole))
    path.write_bytes(data)


def scribble(path: Path, rng: random.Random) -> None:
    """Replace the content with random bytes."""
    path.write_bytes(rng.randbytes(rng.choice((1, 100, 10_000))))


def delete(path: Path, _rng: random.Random) -> None:
    path.unlink()


def put_folder(path: Path, _rng: random.Random) -> None:
    """Replace the file with a folder, as container engines do for a volume that should have been a file."""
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
    """Exchange the names of two files."""
    between = one.with_name(f"{one.name}.between")
    shutil.move(one, between)
    shutil.move(other, one)
    shutil.move(between, other)


def spoil(path: Path, rng: random.Random) -> str:
    """Damage a file in a random way, and return a description of that."""
    way = rng.choice(WAYS)
    way(path, rng)
    return f"{way.__name__} {path.name}"
