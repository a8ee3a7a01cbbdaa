"""Adds what is known about Go nodes with goroutines to a record: the lines behind effects, and the messages that were held.

Only the stacks at the effects are known, not all lines that ran, so such steps have no `Step.ran`.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from ...histories.steps import Effect, Function, Line, Selection, SentMessage, Step, StepRecord
from ..programs.bridge.executable import Executable
from ..programs.bridge.inspection import EffectStacks
from ..programs.go.tracebacks import Frame, Stack, select_users

REPORTER: Final = "/upheld_reporter.go"
"""The effects that pass through this file of a lab's node are upheld's own, although the user's code is on the stack."""
PLUMBING: Final = re.compile(r"\.\(\*Persister\)\.|\.gowrap\d+$")
"""The functions that tell nothing: those through which all saves of a lab go, and the wrappers of `go` statements."""


class GoFunctions:
    """The functions that the lines of a record refer to. They are expected to begin and end in the first column."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._texts: dict[str, list[str]] = {}
        self._handlers: dict[str, Line | None] = {}
        self.indices: dict[Function, int] = {}

    def locate(self, frame: Frame) -> Line:
        """Return the line of a frame. Its function has no source if it is in another module."""
        lines = self._read(frame.file)
        starts = [number for number, text in enumerate(lines[: frame.line], 1) if text.startswith(("func", "var"))]
        first = starts[-1] if starts else frame.line
        last = first
        while last < len(lines) and not _ends_declaration(lines[last - 1]):
            last += 1
        function = Function(frame.name, frame.file.rpartition("/")[2], first, "\n".join(lines[first - 1 : last]))
        return Line(self.indices.setdefault(function, len(self.indices)), frame.line)

    def find_handler(self, name: str) -> Line | None:
        """Return the first line of a lab's constructor or of a method of its `Raft`, or None if there is none."""
        if name not in self._handlers:
            self._handlers[name] = next(self._find_declarations(name), None)
        return self._handlers[name]

    def _find_declarations(self, name: str) -> Iterator[Line]:
        for path in sorted(self._folder.glob("*.go")):
            for number, text in enumerate(self._read(path.name), 1):
                if declaration := re.match(rf"func (\(\w+ \*Raft\) )?{re.escape(name)}\(", text):
                    receiver = "Raft." if declaration[1] else ""
                    yield self.locate(Frame(f"raft.{receiver}{name}", path.name, number))

    def _read(self, file: str) -> list[str]:
        if file not in self._texts:
            path = self._find_file(file)
            self._texts[file] = path.read_text(encoding="utf-8", errors="replace").split("\n") if path else []
        return self._texts[file]

    def _find_file(self, file: str) -> Path | None:
        """Return the file for a name that begins with the import path of its package, or None if there is none."""
        if "@" in file:  # a version of another module
            return None
        parts = file.split("/")
        root = next((each for each in (self._folder, *self._folder.parents) if (each / "go.mod").is_file()), None)
        within_module = [root.joinpath(*parts[start:]) for start in range(1, len(parts))] if root else []
        return next((path for path in (*within_module, self._folder / parts[-1]) if path.is_file()), None)


def _ends_declaration(text: str) -> bool:
    return text.startswith("}") or (text.startswith("func") and text.rstrip().endswith("}"))


class GoSteps:
    """Follows the calls of the nodes in one run, and gives their effects the lines that `inspection` finds."""

    def __init__(self, executable: Executable, inspection: EffectStacks) -> None:
        assert executable.package is not None
        self.functions = GoFunctions(executable.package.folder)
        self._inspection = inspection
        self._is_lab = executable.lab_folder is not None
        self._nodes: set[str] = set()
        self._holding: defaultdict[str, list[Step]] = defaultdict(list)
        self._handled: list[tuple[list[Step], Step]] = []

    def locate(self, effect: Effect, message_kind: str) -> None:
        """Give an effect of a node its lines. `message_kind` is that of a send."""
        frames = select_users(self._take_stack(effect))
        lines = [self.functions.locate(each) for each in frames if not PLUMBING.search(each.function)]
        if lines:
            effect.line = lines[0]
            effect.callers = tuple(dict.fromkeys(line for line in lines if line != effect.line))
        elif self._is_lab and message_kind.endswith("Reply"):  # it is sent when the handler has returned
            effect.line = self.functions.find_handler(message_kind.removesuffix("Reply"))

    def _take_stack(self, effect: Effect) -> Stack:
        stacks = self._inspection.stacks[(effect.kind,) if effect.kind == "sync" else (effect.kind, effect.name)]
        stack = stacks.popleft() if stacks else ()
        return () if any(frame.file.endswith(REPORTER) for frame in stack) else stack

    def finish_call(self, step: Step) -> None:
        """Note whether a call of a node has held its message, or handled those that were held."""
        self._inspection.stacks.clear()
        holding = self._holding[step.node]
        count = self._inspection.held.get(step.node, 0)
        if step.kind == "start":
            self._nodes.add(step.node)
            holding.clear()  # a crash has lost them
        elif count > len(holding):
            holding.append(step)
        elif holding and not count:
            self._handled.append((self._holding.pop(step.node), step))

    def finish_run(self, steps: list[Step], messages: list[SentMessage]) -> None:
        """Move each held message to the call that handled it, and name the handlers of the calls."""
        for arrivals, call in self._handled:
            for arrival in arrivals:
                _move_message(arrival, call, messages)
        for step in steps:
            if self._is_lab and step.node in self._nodes and step.kind in {"start", "message"}:
                step.handler = self.functions.find_handler("Make" if step.kind == "start" else step.name)
            outermost = ((each.line, *each.callers)[-1] for each in step.effects if each.line)
            step.handler = step.handler or next(outermost, None)


def _move_message(arrival: Step, call: Step, messages: list[SentMessage]) -> None:
    assert arrival.message is not None
    message = messages[arrival.message]
    message.deliveries = tuple(call.number if each == arrival.number else each for each in message.deliveries)
    if message.gone is not None:
        message.gone = max(message.gone, call.number)
    if call.message is None:
        call.kind = "message"
        call.message = arrival.message
        call.name = arrival.name
        call.cause = arrival.cause
    else:
        call.other_messages += (arrival.message,)
    arrival.kind = "hold"
    arrival.detail = message.sender
    arrival.message = None
    arrival.effects = ()  # it has only set the timer that ends the hold


def with_suspected_line(record: StepRecord, selection: Selection) -> Selection:
    """Return the selection with a line for its suspect: that of the write or send that it names, or of the handler."""
    suspect = selection.suspect
    if suspect is None or suspect.line is not None:
        return selection
    step = record.step(suspect.step)
    for effect in step.effects:
        name = effect.name if effect.message is None else record.messages[effect.message].kind
        if effect.line and name == suspect.subject:
            return replace(selection, suspect=replace(suspect, line=effect.line))
    return replace(selection, suspect=replace(suspect, line=step.handler))
