"""Chooses the lines of a stack that stand beside an entry, and reads the stacks that a program has printed."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final, TypeAlias

from msgspec.structs import replace

from ...harness.services.source_lines import CLIENT_LIBRARY, SourceLine, trim_stack
from ...usercode.ownership import owner
from .entry import Entry

LIBRARY_STACKS_MAX: Final = 3
"""A user's line under which a library does more different things than this has only started that library."""

FRAME: Final = re.compile(r' *File "(.+)", line (\d{1,9}), in (.+)')
RAISED: Final = re.compile(r"[\w.]+(?:: |Error$)")
HEADING: Final = "Traceback (most recent call last):"
CHAINS: Final = ("During handling of the above exception", "The above exception was the direct cause")

Stack: TypeAlias = tuple[SourceLine, ...]


def cite_lines(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries with their `cited_lines`.

    The innermost line is often in a helper that sends every request. So the line to cite is the outermost one that
    tells a stack from all others, after the innermost one of the same file. It is a library's line if the user's code
    only started that library. For the step of a fault, the outermost line of a thread is better than that of a helper.
    """
    stacks = {entry.lines for entry in entries if entry.lines and not entry.is_setup}
    struck = {entry.lines for entry in entries if entry.step}
    by_users: dict[Stack, set[Stack]] = defaultdict(set)
    callees: dict[Stack, set[SourceLine]] = defaultdict(set)
    for stack in stacks:
        users = _select_users(stack)
        by_users[users].add(stack)
        for depth, line in enumerate(users):
            callees[users[depth + 1 :]].add(line)

    def cite(stack: Stack) -> Stack:
        users = _select_users(stack)
        if not users or len(by_users[users]) > LIBRARY_STACKS_MAX:
            return stack[:1]
        forks = (line for depth, line in enumerate(users[:-1]) if len(callees[users[depth + 1 :]]) > 1)
        fork = next(forks, users[-1] if stack in struck and users[-1].function != "<module>" else users[0])
        innermost = next(line for line in users if line.file == fork.file)
        return (fork,) if innermost == fork else (innermost, fork)

    return [replace(entry, cited_lines=cite(entry.lines)) if entry.lines else entry for entry in entries]


def _select_users(stack: Stack) -> Stack:
    return tuple(line for line in stack if not line.is_library)


def mark_tracebacks(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries with the lines of Python's tracebacks marked. The line of the exception gets the stack."""
    marked = []
    stacks: dict[str, list[SourceLine]] = {}
    for entry in entries:
        text, stack = entry.text, stacks.get(entry.machine)
        if entry.kind != "output" or (stack is None and not text.endswith(HEADING) and not text.startswith(CHAINS)):
            marked.append(entry)
            continue
        lines: Stack = ()
        if stack is None:
            if text.endswith(HEADING):
                stacks[entry.machine] = []
        elif frame := FRAME.fullmatch(text):
            is_library = owner(frame[1]) != "user" or CLIENT_LIBRARY.search(frame[1]) is not None
            stack.append(SourceLine(frame[1], int(frame[2]), frame[3], is_library))
        elif stack and not stack[-1].text and re.search(r"\w", text) and not RAISED.match(text):
            stack[-1] = stack[-1]._replace(text=text.strip())
        elif re.match(r"\w", text):
            lines = _shorten_stack(stacks.pop(entry.machine))
        marked.append(replace(entry, is_traceback=True, lines=lines))
    return marked


def _shorten_stack(stack: list[SourceLine]) -> Stack:
    # `owner` knows only the modules of upheld that this process has imported, and those of a machine are not.
    foreign = (line for line in reversed(stack) if "/harness/services/runtime/" not in line.file)
    lines = trim_stack(line for line in foreign if owner(line.file) in {"user", "library"})
    return tuple(line._replace(file="/".join(PurePosixPath(line.file).parts[-1 - line.is_library :])) for line in lines)
