"""Errors that are shown to users. The docstring of each class is its message.

A message is a format string that says what is wrong, where, and what to do next. The command line prints it and exits with
the class's code, and shows a traceback only with `--debug`. Nothing else in the project turns exceptions into messages.
Each package defines its own errors.

Advice that a form or a panel words differently is marked in the format string: `or {@allow-missing:use --allow-missing}`.
A terminal shows the text after the colon. Other views get the message in parts, and choose their words by the mark's name.

If a request can have several problems, `Mistakes` collects them so that they are reported together.
"""

from __future__ import annotations

import inspect
import string
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import field, replace
from enum import IntEnum
from types import TracebackType

from mesh.lazy.dataclasses import dataclass


class ExitCode(IntEnum):
    """The command line's exit codes, as listed in docs/reference/commands.md."""

    DONE = 0
    FRAMES_FAILED = 1
    USAGE = 2
    NO_MESH = 3
    REFUSED = 4
    INTERRUPTED = 130


class _MessageFormatter(string.Formatter):
    """`!r` quotes a text and escapes its control characters, but leaves the backslashes of a Windows path as they were typed."""

    def convert_field(self, value: object, conversion: str | None) -> object:
        if conversion == "r" and isinstance(value, str):
            return repr(value).replace("\\\\", "\\")
        return super().convert_field(value, conversion)


@dataclass(frozen=True, slots=True)
class MessagePart:
    """A piece of a message. The pieces' texts add up to the whole message."""

    text: str
    proposal: str = ""
    """Names the advice that the text gives in a terminal's words, such as `allow-missing`. Show the text if you do not know it."""
    facts: dict[str, str] = field(default_factory=dict, hash=False)
    """The values in that advice."""


class MarkedText(str):
    """A text that knows its proposals. They survive as a value of `marked` or as a detail of an error, but not in an f-string."""

    parts: tuple[MessagePart, ...]

    def __new__(cls, parts: Iterable[MessagePart]) -> MarkedText:
        joined: list[MessagePart] = []
        for part in parts:
            if joined and not (part.proposal or joined[-1].proposal):
                joined[-1] = MessagePart(joined[-1].text + part.text)
            elif part.text:
                joined.append(part)
        text = super().__new__(cls, "".join(part.text for part in joined))
        text.parts = tuple(joined)
        return text

    def __getnewargs__(self) -> tuple[tuple[MessagePart, ...]]:  # type: ignore[override]
        return (self.parts,)

    def cleaned(self, clean: Callable[[str], str]) -> MarkedText:
        """Apply `clean` to every text, for example to remove a private path."""
        return MarkedText(
            replace(
                part, text=clean(part.text), facts={name: clean(fact) for name, fact in part.facts.items()}
            )
            for part in self.parts
        )

    def reworded(self, words: Mapping[str, str]) -> MarkedText:
        """`words` has a format string for each proposal that it replaces, which may use the proposal's facts."""
        return MarkedText(
            MessagePart(words[part.proposal].format_map(part.facts)) if part.proposal in words else part
            for part in self.parts
        )


def marked(template: str, /, **values: object) -> MarkedText:
    """Fill in a format string that may mark proposals. Only the template is read, so no value can pose as a proposal."""
    return MarkedText(_parts(template, values))


def _parts(template: str, values: Mapping[str, object]) -> Iterator[MessagePart]:
    formatter = _MessageFormatter()
    for literal, name, spec, conversion in formatter.parse(template):
        yield MessagePart(literal)
        if name is None or spec is None:
            continue
        if name.startswith("@"):
            facts = {used: str(values[used]) for _, used, _, _ in formatter.parse(spec) if used}
            yield MessagePart(formatter.vformat(spec, (), values), name[1:], facts)
            continue
        value = formatter.convert_field(formatter.get_field(name, (), values)[0], conversion)
        if isinstance(value, MeshError):
            value = value.marked_text
        if isinstance(value, MarkedText) and not spec:
            yield from value.parts
        else:
            yield MessagePart(format(value, formatter.vformat(spec, (), values)))


class MeshError(Exception):
    """Something went wrong: {reason}."""

    kind: str = "MeshError"
    """The name that programs match on in the control API's answers. A released kind never changes, even if its class is
    renamed. It is not inherited: an error that declares none, such as an engine's own, gets its class name."""
    exit_code: ExitCode = ExitCode.REFUSED
    cause: MeshError | None = None
    """The error that this one only puts in its place, such as a line of a job file."""
    needs_person: bool = False
    """Set if waiting cannot help, although it does for other errors of the same kind."""

    def __init_subclass__(cls, **kwargs: object) -> None:
        super().__init_subclass__(**kwargs)
        cls.kind = vars(cls).get("kind", cls.__name__)

    def __init__(self, **details: object) -> None:
        super().__init__(details)
        self.details = details

    def __str__(self) -> str:
        return str(self.marked_text)

    @property
    def marked_text(self) -> MarkedText:
        """The message with its proposals."""
        return marked(self._template(), **self.details)

    def statement_and_remedy(self) -> tuple[str, str]:
        """Return the first sentence of the class's format string and the rest, both filled in."""
        statement, _, remedy = self._template().partition(". ")
        return str(marked(statement, **self.details)), str(marked(remedy, **self.details))

    def _template(self) -> str:
        return " ".join(inspect.getdoc(type(self)).split())  # type: ignore[union-attr]

    @property
    def each(self) -> tuple[MeshError, ...]:
        """The individual errors: this one, or those that it combines."""
        return (self,)

    @property
    def remedies(self) -> list[tuple[str, ...]]:
        """The alternative options of `mesh submit` that overcome it, the best first, from the detail of that name."""
        remedies = self.details.get("remedies")
        return remedies if isinstance(remedies, list) else []


class SeveralErrors(MeshError):
    """{sentences}"""

    kind = "SeveralErrors"

    def __init__(self, errors: Iterable[MeshError]) -> None:
        self._each = tuple(errors)
        spaced = (part for error in self._each for part in (MessagePart(" "), *error.marked_text.parts))
        super().__init__(sentences=MarkedText(list(spaced)[1:]))
        codes = [error.exit_code for error in self._each]
        self.exit_code = ExitCode.USAGE if ExitCode.USAGE in codes else codes[0]

    @property
    def each(self) -> tuple[MeshError, ...]:
        return self._each


class Mistakes:
    """Collects the errors of a request. Put each check in its own `with` block, and call `tell` before acting.

    mistakes = Mistakes()
    with mistakes:
        name = job_name(wish)
    with mistakes:
        files = find_files(scene)
    mistakes.tell()
    """

    def __init__(self) -> None:
        self._found: dict[str, MeshError] = {}
        """Keyed by message, so that an error found by two checks is reported once."""

    def add(self, error: MeshError) -> None:
        for one in error.each:
            self._found.setdefault(str(one), one)

    def __enter__(self) -> None:
        """Begins a check."""

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        if not isinstance(error, MeshError):
            return False
        self.add(error)
        return True

    def __bool__(self) -> bool:
        return bool(self._found)

    def tell(self) -> None:
        """Raises the collected error, or SeveralErrors if there is more than one."""
        errors = tuple(self._found.values())
        if len(errors) == 1:
            raise errors[0]
        if errors:
            raise SeveralErrors(errors)


class NotMounted(MeshError):
    """{folder} is on the drive at {mount}, which is not mounted. Mount it. If its files have moved to another disk for good,
    run: {command}"""

    kind = "NotMounted"

    @property
    def mount(self) -> str:
        return str(self.details["mount"])


class OtherDrive(NotMounted):
    """{folder} belongs on another drive than the one that is now at {mount}. Mount that drive. To use this one instead,
    run: {command}"""

    kind = "NotMounted"


class StorageFailed(MeshError):
    """{path} cannot be read or written: {reason}. Check its drive or its file server, and try again."""

    kind = "StorageFailed"


def storage_error(error: OSError, path: object = "A file") -> StorageFailed:
    """`path` is named if the error names no file."""
    return StorageFailed(path=error.filename or path, reason=error.strerror or error)


class BadFrameSet(MeshError):
    """The frame set {text!r} is not valid: {reason}. Write it like 1-240, 1-240x2 or 1,5,10-20."""

    kind = "BadFrameSet"
    exit_code = ExitCode.USAGE


class BadConfig(MeshError):
    """The setting {field} in {where} is wrong: {reason}. {hint}"""

    kind = "BadConfig"
    exit_code = ExitCode.USAGE


class BadOption(BadConfig):
    """{field}: {reason}. {hint}"""

    kind = "BadOption"
