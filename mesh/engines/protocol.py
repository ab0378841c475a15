"""The session protocol: what a node and a renderer process say to each other over a pair of pipes.

Each message is framed as a 4-byte big-endian length, one byte naming its type, and the record's encoding.
A child is told first to `Open` the scene of its job. It answers with `Opened`, maybe after `Compiling`, or with `OpenRefused`, and
ends. It answers every `RenderUnit` with any number of `Progress` and then exactly one of `Done`, `Failed` or `Stopped`. Units are
rendered one after the other in the order they were asked for. When the pipe closes, the other side is gone and the child
ends itself. While it has no units it may be told to `Open` a later job of the same series, and answers as before.

A scene's own programs may have taken a renderer over, so the node believes none of its words further than they are bounded here.
"""

from __future__ import annotations

import os
import struct
import sys
from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import IO, Annotated, Any, BinaryIO

from mesh.engines.display_protocol import ImageMade, MakeImage, MergeImages, ReadViewTable
from mesh.engines.reuse import Earlier, FindEarlier
from mesh.engines.work import SampleWork
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.lineage import Lineage
from mesh.model.look import Look, Remark
from mesh.model.manifest import Manifest
from mesh.model.previews import NO_PHASES, UnitPhases
from mesh.model.reuse import FrameReuse
from mesh.model.traits import MAX_OPTIONS, MAX_PIECES, Picture
from mesh.model.units import Unit
from mesh.scenes.findings import Findings
from mesh.wire.base import Message
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.ledger import MissingPath

MAX_FRAME = 16 << 20
"""Bytes in one framed message; pixels travel as files, so nothing comes near it."""

PAYLOAD_MAX = 4096
"""Bytes of a payload that is not worth a file."""

MAX_FRAME_LOG = 16 << 10
"""Bytes that are kept of the log of a successful frame."""

LOG_MARK = b"\x1emesh-log:"
SCENE_OPENED = "opened"

MOST_FILES = 4096
"""Of one frame."""

_PREFIX = struct.Struct(">IB")

Text = Annotated[str, AtMost(4096)]
LongText = Annotated[str, AtMost(65536)]
Bytes = Annotated[int, Range(0, 2**62)]


@dataclass(frozen=True, slots=True)
class Open(Message):
    """Open the scene of a job. From then on the process reaches nothing but what the first of these names."""

    manifest: Manifest
    scene_dir: Text
    place: LongText
    """Where the engine's build is on this machine, as the engine told the node."""
    reads: Annotated[tuple[Text, ...], AtMost(256)]
    """What that build needs of the machine's files."""
    threads: int
    gpu: bool = False
    """Whether the sandbox allows what GPU drivers need."""
    cache_name: Text = ""
    """The submitter's GPU cache, or empty for none."""
    is_early: bool = False
    """The manifest is a guess, and there is no scene yet. The next `Open` has the job."""
    offers: Annotated[tuple[Text, ...], AtMost(256)] = ()
    """As in `Build`."""


@dataclass(frozen=True, slots=True)
class RenderUnit(Message):
    """Render `unit` and write its payload to the file `target` of the process's folder. For a frame's last step alone, the
    files `pieces` there hold the pixels of all else of it, in order."""

    attempt: int
    unit: Unit
    target: Text
    pieces: Annotated[tuple[Text, ...], AtMost(MAX_PIECES)] = ()
    work: SampleWork | None = None
    """What to do instead of rendering buckets."""


@dataclass(frozen=True, slots=True)
class Stop(Message):
    """Give the attempt up, whether it is waiting or running."""

    attempt: int


@dataclass(frozen=True, slots=True)
class Shorten(Message):
    """Render no bucket from `stop` on; those are somebody else's now."""

    attempt: int
    stop: int


@dataclass(frozen=True, slots=True)
class Compiling(Message):
    """Comes before the answer to `Open` where the renderer itself has to be compiled before there are any pixels."""


@dataclass(frozen=True, slots=True)
class CompilingKernels(Message):
    """The running unit has begun or ceased to wait for a graphics card's kernels."""

    is_active: bool


@dataclass(frozen=True, slots=True)
class Active(Message):
    """The renderer is not asleep, even if it uses no processor time."""

    is_progress: bool
    """It has finished a step of its work that no `Progress` shows."""


@dataclass(frozen=True, slots=True)
class Computing(Message):
    """From the node, after each measurement of the renderer and of the programs that it has started."""

    is_computing: bool


@dataclass(frozen=True, slots=True)
class Opened(Message):
    warnings: Annotated[tuple[Text, ...], AtMost(256)] = ()


@dataclass(frozen=True, slots=True)
class OpenRefused(Message):
    """The scene cannot be opened: the sentence says why."""

    reason: LongText
    needs: Bytes = 0
    """Bytes of memory that it takes at least, where this machine has not so many."""
    retryable: bool = False
    """Another machine may well open it."""
    no_room: bool = False
    """This machine has too little disk space to open it."""


@dataclass(frozen=True, slots=True)
class Progress(Message):
    attempt: int
    fraction: Annotated[float, Range(0, 1)]


@dataclass(frozen=True, slots=True)
class Done(Message):
    """The payload is at the target asked for, or, where it is short, here; `unit` is shorter than asked for
    after a `Shorten`, and where all of it would not fit into memory."""

    attempt: int
    unit: Unit
    seconds: Annotated[float, Range(0, 1e9)]
    payload: Annotated[bytes, AtMost(PAYLOAD_MAX)] | None = None
    log: Annotated[bytes, AtMost(MAX_FRAME_LOG)] = b""
    phases: UnitPhases = NO_PHASES
    lineage: Lineage = b""
    reuse: FrameReuse | None = None


@dataclass(frozen=True, slots=True)
class Failed(Message):
    attempt: int
    reason: LongText
    retryable: bool = True
    needs: Bytes = 0
    """Bytes of memory that the unit takes at least, with its scene, where this machine has not so many."""
    missing: Annotated[tuple[MissingPath, ...], AtMost(1024)] = ()
    """Files that the scene needs and that were not uploaded, if that is why."""
    card_full: bool = False
    no_room: bool = False
    """As in `OpenRefused`. A bake opens its scene only for its first unit."""


@dataclass(frozen=True, slots=True)
class Stopped(Message):
    attempt: int


@dataclass(frozen=True, slots=True)
class Warned(Message):
    """Something about a unit that people should know, though it goes on."""

    attempt: int
    sentence: Text


# --- the starter's part: `python -m mesh.engines.worker.starter`, of which renderers are forks ---------------------


@dataclass(frozen=True, slots=True)
class Begun(Message):
    """The renderer asked for next is this process."""

    pid: int


@dataclass(frozen=True, slots=True)
class Ended(Message):
    pid: int
    status: int
    """Less than 0 for a signal."""


# --- the replayer's part: `python -m mesh.engines.worker.replay`, a child of whoever asks what a sample met ---------


@dataclass(frozen=True, slots=True)
class Replay(Message):
    """Trace one sample of one pixel again. Answered by `Story` or `OpenRefused`. `sample` -1 is the brightest."""

    job: Open
    frame: int
    x: int
    y: int
    sample: int


@dataclass(frozen=True, slots=True)
class Step:
    """One thing that the path met; `numbers` are named and finite."""

    kind: Text
    bounce: int
    object: Text = ""
    material: Text = ""
    triangle: int = -1
    about: Text = ""
    numbers: tuple[tuple[Text, tuple[float, ...]], ...] = ()


@dataclass(frozen=True, slots=True)
class Story(Message):
    """What a sample met. `taken` is how many samples the film took of this pixel, `offset` the sample's moment in
    frames from the frame's, `radiance` what it adds to the beauty, before it is divided by their number."""

    frame: int
    x: int
    y: int
    sample: int
    taken: int
    offset: float
    radiance: tuple[float, ...]
    steps: Annotated[tuple[Step, ...], AtMost(8192)]


# --- the checker's part: a child of whoever submits ----------------------


@dataclass(frozen=True, slots=True)
class CheckScene(Message):
    """Look through a scene as a renderer would. Answered by `Checked`, `OpenRefused` or `TooLargeHere`."""

    entry: Text
    files: Annotated[tuple[tuple[Text, Text], ...], AtMost(100_000)]
    """Each by its name in the scene's folder, and where it lies here."""
    options: Annotated[bytes, AtMost(MAX_OPTIONS)]
    frames: Sequence[int]
    """At which it is posed."""


@dataclass(frozen=True, slots=True)
class Checked(Message):
    findings: Findings


@dataclass(frozen=True, slots=True)
class TooLargeHere(Message):
    """For this machine: others may render it."""


# --- the frame writer's part: `python -m mesh.engines.output.writer`, a child of whoever collects --------------


class Existing(StrEnum):
    """What to do about files that are on disk already."""

    REFUSE = "refuse"
    OVERWRITE = "overwrite"
    SKIP = "skip"


@dataclass(frozen=True, slots=True)
class WriteFrame(Message):
    """Put a frame together from its payload files. Pixels are written to each of `files`, by their endings; `metadata` goes
    into the EXR, which is exact whatever the `look`. Files that the renderer wrote go where they belong beside `name`, the
    frame's without an ending. Answered by `Written` or `WriteFailed`.
    """

    frame: int
    picture: Picture
    """The job's. Any member may have made the payloads: those that show something else are useless."""
    payloads: Annotated[tuple[Text, ...], AtMost(65536)]
    files: Annotated[tuple[Text, ...], AtMost(8)]
    metadata: Annotated[tuple[tuple[Text, Text], ...], AtMost(64)] = ()
    look: Look = Look()
    name: Text = ""
    existing: Existing = Existing.REFUSE
    """Only those are refused here that the picture does not name: the others were looked for before."""
    keep: Annotated[tuple[Text, ...], AtMost(MOST_FILES)] = ()
    """Extra files that belong to another job, by their names in the payload. They are written only if they are missing."""


@dataclass(frozen=True, slots=True)
class MakePreview(Message):
    """Make one animated image `target` of the PNG `files`. Answered by `Written` or `WriteFailed`."""

    files: Annotated[tuple[Text, ...], AtMost(100_000)]
    target: Text
    fps: float


@dataclass(frozen=True, slots=True)
class CheckLook(Message):
    """Whether frames can be written with this `look`, before any is there. Answered by `Written`, of no files, or
    `WriteFailed`."""

    look: Look
    colorspace: str = ""
    """If it is set, the look must also be able to show a source in this colour space."""


@dataclass(frozen=True, slots=True)
class Written(Message):
    """What was written: each file's path and its SHA-256 in hex; and what people should be told of the picture."""

    files: Annotated[tuple[tuple[Text, Text], ...], AtMost(MOST_FILES)]
    remark: Remark | None = None
    suits: float | None = None
    """Stops of exposure that suit its job; None where nobody knows."""
    kept: Annotated[tuple[Text, ...], AtMost(MOST_FILES)] = ()
    """Those of `files` that were there already, and are left as they were."""


@dataclass(frozen=True, slots=True)
class WriteFailed(Message):
    """Nothing was left behind; the sentence says why."""

    reason: LongText
    exit_code: int
    useless: bool = False
    """The payloads are no frame of the job: whoever rendered them is to blame, and other frames may well be written."""
    in_the_way: bool = False
    """A file of the user's has the name of one of the frame's."""
    in_use: bool = False
    """Another program has one of the frame's files open. Other frames may well be written."""


_TYPES: tuple[type[Message], ...] = (
    Open,
    RenderUnit,
    Stop,
    Shorten,
    Opened,
    OpenRefused,
    Progress,
    Done,
    Failed,
    Stopped,
    WriteFrame,
    MakePreview,
    Written,
    WriteFailed,
    CheckLook,
    Replay,
    Story,
    Warned,
    Compiling,
    CheckScene,
    Checked,
    TooLargeHere,
    Begun,
    Ended,
    MakeImage,
    MergeImages,
    ImageMade,
    ReadViewTable,
    FindEarlier,
    Earlier,
    CompilingKernels,
    Active,
    Computing,
)
_NUMBERS = {cls: number for number, cls in enumerate(_TYPES)}


def frame(message: Message) -> bytes:
    """The message as bytes for the pipe."""
    body = encode_record(message)
    return _PREFIX.pack(len(body), _NUMBERS[type(message)]) + body


def _decode(number: int, body: bytes) -> Message:
    return decode_record(_TYPES[number], body)


class Unframer:
    """Cuts a stream of bytes back into messages. Raises BadMessage on anything else."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    def feed(self, data: bytes) -> list[Message]:
        """The messages that `data` completes, in order."""
        self._buffer += data
        messages: list[Message] = []
        while len(self._buffer) >= _PREFIX.size:
            length, number = _PREFIX.unpack_from(self._buffer)
            if length > MAX_FRAME or number >= len(_TYPES):
                raise BadMessage(f"a session frame of {length} bytes and type {number}")
            end = _PREFIX.size + length
            if len(self._buffer) < end:
                break
            body = bytes(self._buffer[_PREFIX.size : end])
            del self._buffer[:end]
            messages.append(_decode(number, body))
        return messages


def read_message(stream: IO[bytes]) -> Message | None:
    """The next message from a blocking stream; None when the other side has closed it."""
    prefix = stream.read(_PREFIX.size)
    if len(prefix) < _PREFIX.size:
        return None
    length, number = _PREFIX.unpack(prefix)
    if length > MAX_FRAME or number >= len(_TYPES):
        raise BadMessage(f"a session frame of {length} bytes and type {number}")
    body = stream.read(length)
    if len(body) < length:
        return None
    return _decode(number, body)


def log_mark(what: int | str) -> bytes:
    """Return the bytes that end the output of the attempt with this number, or with `SCENE_OPENED` that of opening a scene."""
    return LOG_MARK + f"{what}\x1f".encode()


def answers_out() -> BinaryIO:
    """Where a child process writes its answers. What a library prints must not get into them: from now on that goes to
    standard error."""
    answers = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    return answers


def answer_all(answer: Callable[[Any], Message]) -> None:
    """All that a child process does: answers one request after the other, until nobody asks any more."""
    answers = answers_out()
    while (request := read_message(sys.stdin.buffer)) is not None:
        answers.write(frame(answer(request)))
        answers.flush()
