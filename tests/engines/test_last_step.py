"""The last step of a frame in the renderer process: the frame is the same however it was cut, and whatever became of its pieces."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from mesh.engines.contract import Build, Files, Scene
from mesh.engines.hosting.events import EngineDone, EngineWarned
from mesh.engines.hosting.host import EngineHost
from mesh.engines.payloads.finished import unpack
from mesh.engines.protocol import Existing
from mesh.engines.sleep import PLANES, Options, Sleep
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.render.pixels import Payload
from mesh.wire.effects import Attempt
from tests.support.engine_lab import Listener, sleeping_job, with_host
from tools.harness.jobs import engine_parts

PICTURE = Picture(64, 32, 16, PLANES, ("*.txt", "*.pieces.txt"), has_last_step=True)
"""Eight buckets, and the last step."""
OPTIONS = Options(8, last_step=1)
WHOLE, LAST = Unit(1, 0, 9), Unit(1, 8, 9)


def job() -> Manifest:
    return replace(sleeping_job(), **engine_parts(Sleep(), PICTURE, OPTIONS))


@dataclass
class Lab:
    """A host that renders units of one job, one after the other."""

    folder: Path
    host: EngineHost
    listener: Listener
    attempts: int = 0

    async def render(self, unit: Unit, *pieces: bytes) -> bytes:
        """Its payload."""
        self.attempts += 1
        files = [self.folder / f"{self.attempts}-{number}.piece" for number in range(len(pieces))]
        for file, piece in zip(files, pieces, strict=True):
            file.write_bytes(piece)
        self.host.render(Attempt(self.attempts), job(), unit, self.folder, files)
        news = await self.listener.next()
        while isinstance(news, EngineWarned):
            self.warnings.append(news.sentence)
            news = await self.listener.next()
        assert isinstance(news, EngineDone)
        assert news.unit == unit
        assert not any(file.exists() for file in files), "they go with the unit"
        return news.payload if isinstance(news.payload, bytes) else news.payload.read_bytes()

    def __post_init__(self) -> None:
        self.warnings: list[str] = []

    def frame(self, payload: bytes) -> tuple[str, str]:
        """What a finished frame shows, and the pieces that it was made of."""
        (self.folder / "payload").write_bytes(payload)
        shown, pieces = unpack([self.folder / "payload"], self.folder / "frame", Existing.OVERWRITE)
        return shown.read_text(), pieces.read_text()


def test_a_frame_made_of_pieces_is_the_frame_rendered_whole(tmp_path: Path) -> None:
    async def body(host: EngineHost, listener: Listener) -> None:
        lab = Lab(tmp_path, host, listener)
        whole, _ = lab.frame(await lab.render(WHOLE))
        front, back = [await lab.render(Unit(1, *span)) for span in ((0, 5), (5, 8))]
        assert lab.frame(await lab.render(LAST, front, back)) == (whole, "0-5 5-8")
        # overlapping pieces are cut to fit
        longer = await lab.render(Unit(1, 3, 8))
        assert lab.frame(await lab.render(LAST, front, longer)) == (whole, "0-5 5-8")
        assert lab.warnings == []

    with_host(tmp_path, body)


def test_what_no_piece_shows_is_rendered_before_the_last_step(tmp_path: Path) -> None:
    async def body(host: EngineHost, listener: Listener) -> None:
        lab = Lab(tmp_path, host, listener)
        whole, _ = lab.frame(await lab.render(WHOLE))
        front, other = await lab.render(Unit(1, 0, 3)), await lab.render(Unit(2, 3, 6))
        made = await lab.render(LAST, front, other, b"no pixels")
        assert lab.frame(made) == (whole, "0-3 3-8")
        assert len(lab.warnings) == 2

    with_host(tmp_path, body)


class Told:
    """A unit whose limit falls when it has been looked at so often."""

    def __init__(self, limit: int, after: int) -> None:
        self._limit, self._left = limit, after

    def limit(self) -> int:
        self._left -= 1
        return self._limit if self._left < 0 else WHOLE.stop

    def progress(self, _fraction: float) -> None:
        pass

    def warn(self, sentence: str) -> None:
        raise AssertionError(sentence)


@pytest.mark.parametrize("after", [1, 12])
def test_a_whole_frame_whose_back_is_taken_gives_its_pixels(after: int, tmp_path: Path) -> None:
    """Also where that is known only at its last step."""
    options = Options(0, last_step=60_000)
    build = Build(job().build)
    scene = Scene(tmp_path, "none", (1,), PICTURE, options, build, 1, tmp_path, tmp_path)
    result = Sleep().open(scene).render(WHOLE, Told(limit=5, after=after))
    assert not isinstance(result, Files)
    assert isinstance(result, Payload)
    assert 5 <= result.unit.stop <= 8
