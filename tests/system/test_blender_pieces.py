"""A frame that is rendered in pieces, by one Blender or several, in any order, is to the bit what Blender makes of it alone:
denoised and composited over all of its pixels, with every file that its nodes write."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable, Iterator
from contextlib import closing
from itertools import cycle, pairwise
from pathlib import Path

import pytest

from mesh.engines.blender.builds import BuildLocation
from mesh.engines.blender.program import Program
from mesh.engines.blender.session import BlenderSession
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Build, Files, Scene, Session
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.render.pixels import Payload, decode, encode
from tests.engines.test_blender import Control
from tests.support.soak import few, soak_repeats
from tests.system.dying_nodes import submit_while_one_dies
from tests.system.test_blender import pixels

SCRIPT = Path(__file__).with_name("blender_still.py")
WIDTH, HEIGHT, BUCKET = 96, 64, 16
COUNT = 24
"""Buckets."""
FRAME = 2


def run(blender: Path, *arguments: str) -> None:
    done = subprocess.run([blender, "-I", SCRIPT, *arguments], check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr


class Blenders:
    """One that inspects and two that render. They stay open from one scene to the next."""

    def __init__(self, blender: Path, work: Path) -> None:
        self._build, self._work = Build("4.5", str(BuildLocation(str(blender), ()))), work
        self._inspector = Program(str(blender), "inspect", work)
        self._sessions: dict[str, BlenderSession] = {}

    def open(self, file: Path) -> list[Session]:
        """The picture is as the plan of a job has it, with smaller buckets."""
        facts = self._inspector.ask("look", file=str(file), wishes={})
        planes = tuple(facts["pieces"]["planes"])
        picture = Picture(WIDTH, HEIGHT, BUCKET, planes, tuple(facts["pictures"]), has_last_step=True)
        for name in ("ada", "grace"):
            (work := self._work / name).mkdir(exist_ok=True)
            scene = Scene(
                file.parent, file.name, (FRAME,), picture, Options(), self._build, 2, work, work / "cache"
            )
            if name in self._sessions:
                self._sessions[name].turn_to(scene)
            else:
                self._sessions[name] = BlenderSession(scene)
        return list(self._sessions.values())

    def close(self) -> None:
        for one in (self._inspector, *self._sessions.values()):
            one.close()


def render(session: Session, start: int, stop: int) -> Payload:
    """As it comes from another machine."""
    piece = session.render(Unit(FRAME, start, stop), Control(lambda: stop))
    assert isinstance(piece, Payload)
    return decode(encode(piece))


def finish(session: Session, pieces: Iterable[Payload]) -> dict[str, Path]:
    ordered = sorted(pieces, key=lambda piece: piece.unit)
    files = session.finish(FRAME, ordered, Control(lambda: COUNT + 1))
    assert isinstance(files, Files)
    return {file.name: Path(str(file.content)) for file in files.files}


def whole(session: Session) -> dict[str, Path]:
    files = session.render(Unit(FRAME, 0, COUNT + 1), Control(lambda: COUNT + 1))
    assert isinstance(files, Files)
    return {file.name: Path(str(file.content)) for file in files.files}


def differences(files: dict[str, Path], alone: Path) -> dict[str, int]:
    """Of how many values each file differs from what Blender made alone, where it does."""
    theirs = {
        str(file.relative_to(alone)).replace("alone.0002", "*"): file
        for file in alone.rglob("*")
        if file.is_file()
    }
    assert set(files) == set(theirs)
    found = {}
    for name, file in files.items():
        for ours, other in zip(pixels(file), pixels(theirs[name]), strict=True):
            if wrong := int((ours != other).sum()):
                found[name] = found.get(name, 0) + wrong
    return found


VARIANTS = [
    (("blur", "moving", "adaptive"), (0, 3, 5, 18, 19, 24)),
    (("strips", "later", "noisy"), (0, 24)),
    (("strips", "blur", "mattes"), (0, 9, 24)),
    ((), (0, 24)),
    (("adaptive", "counted"), (0, 9, 24)),
    (("tiles", "sound"), (0, 5, 24)),
    (("noisy", "mattes"), (0, 3, 7, 15, 16, 24)),
    (("blur", "unsequenced"), (0, 9, 24)),
]


def name_of(value: tuple[object, ...]) -> str:
    return "-".join(map(str, value)) or "plain"


def assert_pieces_add_up(blenders: Blenders, folder: Path, cuts: tuple[int, ...]) -> None:
    sessions, alone = blenders.open(folder / "still.blend"), folder / "alone"

    pieces = [
        render(session, *cut)
        for session, cut in zip(cycle(sessions), reversed(tuple(pairwise(cuts))), strict=False)
    ]
    files = finish(sessions[-1], pieces)

    assert not differences(files, alone)
    assert not differences(whole(sessions[0]), alone), "after a piece, a whole frame is another one"


@pytest.fixture(scope="module")
def stills(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder for each variant, with the scene and what Blender makes of it alone."""
    root, arguments = tmp_path_factory.mktemp("stills"), []
    for variants in (*(variants for variants, _ in VARIANTS), ("interior",)):
        (folder := root / name_of(variants)).mkdir()
        arguments += str(folder / "still.blend"), str(folder / "alone"), *variants, "+"
    run(blender, *arguments)
    return root


@pytest.fixture(scope="module")
def blenders(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Blenders]:
    with closing(Blenders(blender, tmp_path_factory.mktemp("blenders"))) as running:
        yield running


@pytest.mark.parametrize(("variants", "cuts"), VARIANTS, ids=name_of)
def test_the_pieces_of_one_scene_after_another_add_up(
    blenders: Blenders, stills: Path, variants: tuple[str, ...], cuts: tuple[int, ...]
) -> None:
    assert_pieces_add_up(blenders, stills / name_of(variants), cuts)


@soak_repeats("test_the_pieces_of_one_scene_after_another_add_up")
@pytest.mark.parametrize(("variants", "cuts"), VARIANTS, ids=name_of)
def test_pieces_add_up_to_what_blender_makes_alone(
    blender: Path, tmp_path: Path, variants: tuple[str, ...], cuts: tuple[int, ...]
) -> None:
    """Each scene gets new Blenders."""
    run(blender, str(tmp_path / "still.blend"), str(tmp_path / "alone"), *variants)
    with closing(Blenders(blender, tmp_path)) as blenders:
        assert_pieces_add_up(blenders, tmp_path, cuts)


@pytest.mark.parametrize("count", few([2, 3, 1]))
def test_a_still_is_the_same_on_any_number_of_nodes_though_one_of_several_is_killed(
    blender: Path, stills: Path, tmp_path: Path, count: int
) -> None:
    scene, alone = stills / "interior/still.blend", stills / "interior/alone"
    submit_while_one_dies(
        tmp_path, blender, str(scene), "-o", str(tmp_path / "frames" / "alone.####"), count=count
    )
    files = (file for file in (tmp_path / "frames").rglob("*") if file.is_file())
    named = {str(file.relative_to(tmp_path / "frames")).replace("alone.0002", "*"): file for file in files}
    assert not differences(named, alone)
