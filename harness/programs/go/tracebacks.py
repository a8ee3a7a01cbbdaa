"""Reads the stacks that a Go node prints: those of a failure on its standard error, and those of its goroutines."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple, TypeAlias

HEADING: Final = re.compile(r"(?:(?<!\t)panic|fatal error|^SIGQUIT): (.*)", re.MULTILINE)
FRAME: Final = re.compile(r"^\t(\S.*\.go:\d+)(?: |$)", re.MULTILINE)
CALL: Final = re.compile(r"^(?!created by )(\S.*)\(.*\)\n\t(\S.*\.go):(\d+)", re.MULTILINE)
GOROUTINE: Final = re.compile(r"^goroutine (\d+) \[([^],]+).*\n((?:.+\n)+)", re.MULTILINE)

STANDARD_PACKAGE: Final = re.compile(
    r"(bufio|bytes|container|context|encoding|fmt|internal|io|log|maps|math|os|reflect|runtime|slices|sort|strconv"
    r"|strings|sync|syscall|time)/"
)
"""The parts of the standard library that usually fail on behalf of their callers."""

UPHELD_FILE: Final = re.compile(r"^upheld/sim/|/upheld_lab/|/labrpc/upheld_")
"""The host, and the files that the build adds to a lab."""


class Traceback(NamedTuple):
    """A panic or fatal error. `where` is the innermost line of the user's or a library's code, or None."""

    text: str
    where: str | None


def find_traceback(stderr: str) -> Traceback | None:
    """Return the last traceback in the output of a process that has ended, or None if there is none."""
    for heading in reversed(list(HEADING.finditer(stderr))):
        if frames := FRAME.findall(stderr, heading.end()):
            lines = (frame.rpartition("/")[2] for frame in frames if _is_users(frame))
            where = next(lines, None)
            calls = select_users(parse_stack(stderr[heading.end() :]))
            if where and calls and calls[0].line == 1:  # the compiler gives this line to the jump of an empty loop
                where = where.removesuffix("1") + calls[0].name
            return Traceback(heading[1], where)
    return None


class Frame(NamedTuple):
    """A call in progress. `function` and `file` begin with the import path of their package."""

    function: str
    file: str
    line: int

    @property
    def name(self) -> str:
        """The name of the function, or of the one that contains it, such as `Raft.Start`."""
        name = self.function.rpartition("/")[2].partition(".")[2]
        return re.sub(r"[(*)]|\[.*?\]|(\.(func|gowrap|deferwrap)?\d+|-range\d+|-fm).*", "", name)


Stack: TypeAlias = tuple[Frame, ...]
"""Frames, the innermost first."""


class Goroutine(NamedTuple):
    """A goroutine. `state` is the runtime's name for it, such as `chan send`."""

    number: int
    state: str
    stack: Stack


def parse_stack(text: str) -> Stack:
    """Return the frames in the text of one stack."""
    return tuple(Frame(function, file, int(line)) for function, file, line in CALL.findall(text))


def parse_goroutines(text: str) -> Iterator[Goroutine]:
    """Yield the goroutines in the result of `runtime.Stack`."""
    for number, state, stack in GOROUTINE.findall(text):
        yield Goroutine(int(number), state, parse_stack(stack))


def select_users(stack: Stack) -> Stack:
    """Return the frames of the user's or a library's code."""
    return tuple(frame for frame in stack if _is_users(frame.file))


def _is_users(path: str) -> bool:
    """Return whether a file, named by its import path, belongs to neither the standard library nor upheld."""
    return not (STANDARD_PACKAGE.match(path) or UPHELD_FILE.search(path))
