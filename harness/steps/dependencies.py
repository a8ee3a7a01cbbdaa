"""The dependencies between the calls of a record, for dynamic slicing.

Source: Korel and Laski, "Dynamic Program Slicing" (1988), applied to handler calls instead of statements.

A line of a call depends on the call that sent the message or set the timer, and on the calls that last wrote the fields
that were read up to that line. A write that was never stored leaves no such dependency, so a field that a restart has
reset depends on the call that last wrote it before the crash. Fields are matched by name, as the bytecode has them.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from itertools import islice
from typing import Final, NamedTuple, TypeAlias

from ...histories.steps import Branch, Change, KeyStep, Line, Step, StepRecord, Tree, find_subtree, format_tree

STRONG: Final = 0.9
"""The weight of a message, of a lost write, and of a write of an item that the reader names."""
NORMAL: Final = 0.75
"""The weight of the last write of a field."""
WEAK: Final = 0.4
"""The weight of a timer, and of a setting that a node got at its start."""
DISTANCE: Final = 0.98
"""The factor for each line with a read that lies between a read and the line of interest."""

WRITES_SEARCHED: Final = 50
"""How many of the latest writes to a field are searched for the item that a call names."""
FOLLOWED_MAX: Final = 300
"""How many calls are followed forward from one call."""
SEARCHED_WIDTH_MAX: Final = 2_000
HELPER_LINES_MAX: Final = 2

DISK: Final = re.compile(r"stored|disk|storage")
"""`Context.stored`, and the usual names of a variable that holds it."""
WORD: Final = re.compile(r"-\d+|\w+")

Field: TypeAlias = tuple[str, ...]
"""The attributes in the path of a change."""


class Candidate(NamedTuple):
    """A call that may be selected, with the line that makes it relevant. A cited call has the weight 1."""

    weight: float
    key: KeyStep
    line: Line | None = None


class Write(NamedTuple):
    """A change of a node's memory, and the call that made it."""

    step: int
    change: Change


class Dependencies:
    """Indexes of a record, which take linear time to build. `attributes` has the attributes that each line reads."""

    def __init__(self, record: StepRecord, attributes: Mapping[Line, frozenset[str]]) -> None:
        self._record, self._attributes = record, attributes
        self._writes: defaultdict[str, dict[Field, list[Write]]] = defaultdict(dict)
        self._starts: defaultdict[str, list[int]] = defaultdict(list)
        self._crashes: dict[int, Step] = {}
        self._deliveries: defaultdict[int, list[Step]] = defaultdict(list)
        self.calls_by_function: Counter[int] = Counter()
        for ran, calls in Counter(step.ran for step in record.steps if step.ran is not None).items():
            self.calls_by_function.update({line.function: calls for line in record.line_lists[ran]})
        last_crash: dict[str, Step] = {}
        for step in record.steps:
            if step.kind == "crash" and step.changes:
                last_crash[step.node] = step
            elif step.kind == "message" and step.cause:
                self._deliveries[step.cause].append(step)
            elif step.kind == "start":
                self._starts[step.node].append(step.number)
                if step.node in last_crash:
                    self._crashes[step.number] = last_crash[step.node]
            for change in step.changes:
                if field := _field_of(change):
                    self._writes[step.node].setdefault(field, []).append(Write(step.number, change))

    def causes(self, step: Step, line: Line | None) -> Iterator[Candidate]:
        """Yield the calls that a line of this call depends on, or that the whole call does if `line` is None."""
        if step.cause:
            effects = self._record.step(step.cause).effects
            if step.kind == "message":
                sent = next((each.line for each in effects if each.message == step.message), None)
                yield Candidate(STRONG, KeyStep(step.cause, "sent", step.name, step.number), sent)
            else:
                yield Candidate(WEAK, KeyStep(step.cause, "set-timer", step.name, step.number))
        for message in (self._record.messages[index] for index in step.other_messages):
            yield Candidate(STRONG, KeyStep(message.step, "sent", message.kind, step.number))
        if first := self._record.first_delivery(step):
            yield Candidate(STRONG, KeyStep(first.number, "duplicated", step.name, step.number))
        distances, words = self._reads(step, line), self._words(step)
        is_restored = step.kind == "start" and step.number in self._crashes
        for field, writes in self._writes[step.node].items():
            if is_restored or self._is_named(field, distances, step.node):
                factor = DISTANCE ** max(distances.get(name, len(distances)) for name in field)
                for each in self._writers(step, writes, words):
                    yield each._replace(weight=each.weight * factor)

    def _is_named(self, field: Field, names: Collection[str], node: str) -> bool:
        """Return whether a call that reads these attributes reads the field, by itself or with the whole object.

        An object counts as read whole if the call names it but none of its fields.
        """
        depth = next((at for at, name in enumerate(field) if name not in names), len(field))
        if depth in {0, len(field)}:
            return depth > 0
        siblings = (each[depth] for each in self._writes[node] if len(each) > depth and each[:depth] == field[:depth])
        return not any(name in names for name in siblings)

    def is_read(self, change: Change, reader: Step, *, only: Line | None = None) -> bool:
        """Return whether a call, or only one of its lines, names the outermost field of a change.

        The call of a program has no lines, and may read anything.
        """
        lines = [only] if only else self._record.lines_of(reader)
        return bool(change.path) and (not lines or any(change.path[0] in self._attributes[line] for line in lines))

    def writes_before(self, start: Step, report: Line | None) -> Iterator[Write]:
        """Yield a node's writes before a restart: to its disk, and to the fields that the line `report` reads."""
        disk: dict[str, str] = {}
        for step in (each for each in self._record.steps[: start.number - 1] if each.node == start.node):
            for store in (each for each in step.effects if each.kind in {"store", "erase"} and each.applied):
                yield Write(step.number, Change((store.name,), disk.get(store.name), store.value, store.line))
                disk[store.name] = store.value
            yield from (Write(step.number, each) for each in step.changes if self.is_read(each, start, only=report))

    def callers_of_helper(self, line: Line, lines: list[Line]) -> list[Line]:
        """Return those of `lines` that call the method of `line`, if it is short, has no condition and is shared."""
        function = self._record.functions[line.function]
        name = "." + function.name.rpartition(".")[2]
        callers = {each for each, read in self._attributes.items() if name in read and each.function != line.function}
        body = {each for each in lines if each.function == line.function} | {line}
        if len(body) > HELPER_LINES_MAX or words_of(function.source) & {"if", "match"}:
            return []
        rest = [each for each in lines if each not in body]
        return [each for each in rest if each in callers and (len(callers) > 1 or self.callers_of_helper(each, rest))]

    def is_node(self, address: str) -> bool:
        return bool(self._starts.get(address))

    def _next_start(self, step: Step) -> int:
        return next((each for each in self._starts.get(step.node, ()) if each > step.number), 0)

    def next_crash(self, step: Step) -> Step | None:
        """Return the first crash of a call's node after that call, or None unless the node restarts from one."""
        return self._crashes.get(self._next_start(step))

    def lost_changes(self, step: Step) -> Iterator[Change]:
        """Yield the changes of a call that lasted until the next crash, and are gone after the restart."""
        if crash := self.next_crash(step):
            for change in step.changes:
                has_lasted = find_subtree(crash.changes[0].old, change.path) == change.new
                if has_lasted and self._is_lost(change, self._next_start(step)):
                    yield change

    def is_restored(self, change: Change, step: Step) -> bool:
        """Return whether the restart after a call sets the changed field in a line that reads the disk."""
        start = self._record.step(self._next_start(step))
        lines = (each.line for each in start.changes if each.path[:1] == change.path[:1])
        return any(line and DISK.search(self._record.source(line)) for line in lines)

    def _reads(self, step: Step, line: Line | None) -> dict[str, int]:
        """Return the attributes that a call read up to a line, each with its distance from that line."""
        lines = self._record.lines_of(step)
        reading = [each for each in lines[: lines.index(line) + 1 if line in lines else None] if self._attributes[each]]
        return {name: len(reading) - at for at, each in enumerate(reading, 1) for name in self._attributes[each]}

    def _words(self, step: Step) -> set[str]:
        messages = (step.message, *(effect.message for effect in step.effects))
        texts = [self._record.messages[index].text for index in messages if index is not None]
        return set(WORD.findall(" ".join((step.detail, *texts, *(effect.value for effect in step.effects)))))

    def _writers(self, reader: Step, writes: list[Write], words: set[str]) -> Iterator[Candidate]:
        """Yield the last writer of a field, and the last writer of an item whose key is among `words`."""
        starts = self._starts.get(reader.node, [])
        start = starts[position - 1] if (position := bisect_left(starts, reader.number + 1)) else 0
        end = bisect_left(writes, reader.number, key=lambda write: write.step)
        earlier = writes[max(0, end - WRITES_SEARCHED) : end][::-1]
        named = next((each for each in earlier if (key := key_words(each.change)) and key <= words), None)
        before_start = next((each for each in earlier if each.step != start), None)
        for weight, write in ((STRONG, named), (NORMAL, before_start)):
            if write is None or self._record.step(write.step).kind == "start":
                continue
            number, change = write
            if number < start and self._is_lost(change, start):
                yield Candidate(
                    STRONG, KeyStep(number, "unsynced", change.name, self._crashes[start].number), change.line
                )
            elif reader.number != start:
                yield Candidate(weight, KeyStep(number, "wrote", change.name, reader.number), change.line)
        if earlier and earlier[0].step == start:
            change = earlier[0].change
            if start in self._crashes and before_start and self._record.step(before_start.step).kind != "start":
                yield Candidate(NORMAL, KeyStep(start, "wrote", change.name, reader.number), change.line)
            elif not _is_blank(change.new, reader.node):
                yield Candidate(WEAK, KeyStep(start, "wrote", change.name, reader.number), change.line)

    def _is_lost(self, change: Change, start: int) -> bool:
        """Return whether a node has another value at this path after a restart than it had when it crashed."""
        if start not in self._crashes:
            return False
        before, after = self._crashes[start].changes[0].old, self._record.step(start).initial_memory()
        return find_subtree(before, change.path) != find_subtree(after, change.path)

    def ends(self, origin: Step) -> Iterator[Candidate]:
        """Yield the calls that follow from `origin` by messages, and whose messages were lost or which sent none."""
        pending = [origin]
        for step in islice(pending, FOLLOWED_MAX):  # the list grows
            pending += self._deliveries[step.number]
            sent = [
                (self._record.messages[each.message], each.line) for each in step.effects if each.message is not None
            ]
            for message, line in sent:
                if message.fate in {"dropped", "discarded"}:
                    yield Candidate(STRONG, KeyStep(step.number, "lost", message.kind), line)
            if not sent and step.node in self._starts:
                yield Candidate(NORMAL, KeyStep(step.number, "last", step.name or step.kind))

    def receivers(self, invoked: Step) -> Iterator[Candidate]:
        """Yield the calls in which a node gets the arguments of an invocation, and first keeps them or does nothing."""
        words = set(WORD.findall(invoked.detail.removeprefix(invoked.name)))
        senders, waiting = {invoked.node}, set(self._starts)
        for step in self._record.steps[invoked.number :] if words else ():
            message = None if step.message is None or step.node not in waiting else self._record.messages[step.message]
            if message is None or message.sender not in senders or not words.issubset(WORD.findall(message.text)):
                continue
            senders.add(step.node)
            values = ((each, f"{each.name} {format_tree(each.new or '', SEARCHED_WIDTH_MAX)}") for each in step.changes)
            if kept := next((each for each, text in values if words.issubset(WORD.findall(text))), None):
                waiting.remove(step.node)
                yield Candidate(STRONG, KeyStep(step.number, "kept", kept.name), kept.line)
            elif not step.changes and not step.effects:
                yield Candidate(STRONG, KeyStep(step.number, "last", step.name))

    def final_calls(self) -> list[Step]:
        """Return the last call of each node for each kind of input, the latest first. Clients are left out."""
        calls = (step for step in self._record.steps if step.is_call and step.kind != "start")
        last = {
            (each.node, each.kind, each.name.partition(" ")[0]): each for each in calls if each.node in self._starts
        }
        return sorted(last.values(), key=lambda each: -each.number)


def _is_blank(value: Tree | None, node: str) -> bool:
    """Return whether an initial value says nothing about how the node is set up."""
    return not value.items if isinstance(value, Branch) else value in {None, "None", "False", "0", "()", repr(node)}


def _field_of(change: Change) -> Field:
    return tuple(part for part in change.path if part.startswith("."))


def words_of(value: Tree | None) -> set[str]:
    """Return the names and numbers in a value."""
    return set(WORD.findall(format_tree(value or "", SEARCHED_WIDTH_MAX)))


def key_words(change: Change) -> set[str]:
    """Return the words of the keys and indices in the path of a change."""
    return set(WORD.findall("".join(part for part in change.path if not part.startswith("."))))
