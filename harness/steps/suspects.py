"""Chooses the suspected cause of a violation among the calls that lead to it.

The *symptom* is the most relevant call of the slice, usually the latest that the counterexample cites. The cases of
`SuspectSearch.find` look behind it for a write. They rely on shrinking: a crash or a duplicate that is still in the run
is probably needed for the failure. Values are recorded as text, so they are matched by their words. If no case
applies, the result is the call in which the violation showed, or else the symptom. The reports call neither a cause.

The first case that applies gives the suspect. A *field* is an attribute in a node's memory. A value, note or call is
*cited* if the counterexample mentions it.

- Exception: the line that raised the first one, also in a run that a programming error ended without a verdict.
- Liveness failure with a stopped timer: the timer's last call.
- Lost write: a write that a crash lost, to an unsynced key or to a field. A field counts only if it had a cited value,
  or if the restarted node loads it or records it in a note.
- Duplicate, in a safety failure: a second write of a field for the same message.
- Wrong state at a restart: the last write that removed a cited value from the disk, or from a field that the restarted
  node records in a note.
- Conflict between nodes: the call that sent the later of two values. For two leaders or owners, the call that sent the
  last vote or permission.
- Wrong result: the last write of the read's key or result at the node that served the read. If that write stored the
  expected value, there is no suspect. For a CRDT, the write of the last cited call.
- Wrong note: the write just before the note, if it wrote the noted value.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import chain, takewhile

from msgspec.structs import replace

from ...checkers.verdict import Anomaly
from ...histories.event import Operation
from ...histories.steps import HELPERS, Change, Line, Step, StepRecord, Suspect
from .dependencies import Candidate, Dependencies, Write, key_words, words_of
from .memory import describe


class SuspectSearch:
    """The search in one run. `candidates` are the calls of the slice, the symptom first."""

    def __init__(
        self, record: StepRecord, graph: Dependencies, anomaly: Anomaly, candidates: Sequence[Candidate], violation: int
    ) -> None:
        self._record, self._graph, self._anomaly, self._candidates = record, graph, anomaly, candidates
        self._violation, self._symptom = violation, record.step(candidates[0].key.step)
        self._operations = [each for each in anomaly.operations if each not in anomaly.beside]

    def find(self, evidence: Candidate | None, *, is_liveness: bool) -> Suspect:
        """Return the suspect of the first case that applies, or else the call of the evidence."""
        if is_liveness:
            cases = [self._stopped_timers(), self._lost_writes()]
        else:
            cases = [self._lost_writes(), self._repeated_writes(), self._overwrites(), self._conflicts()]
            cases += [self._adapter_calls(), self._last_writes(), self._noted_writes()]
        if evidence:
            cases.append(iter([Suspect(evidence.key.step, "showed", evidence.line)]))
        elif is_liveness:
            cases.append(self._dead_ends())
        symptom = Suspect(self._symptom.number, "acted", self._candidates[0].line)
        suspect = next(chain(self._exceptions(), *cases), symptom)
        step = self._record.step(suspect.step)
        if self._is_users(suspect.line) and suspect.line in self._record.lines_of(step):
            return suspect if suspect.kind in {"raised", "lost-write"} else self._at_caller(suspect, step)
        return replace(suspect, line=self._main_line(step))

    def _calls(self) -> Iterator[Step]:
        return (self._record.step(each.key.step) for each in self._candidates)

    def _exceptions(self) -> Iterator[Suspect]:
        for step in sorted(self._calls(), key=lambda each: each.number):  # a verdict reports the first
            if step.raised and (step is self._symptom or not (self._anomaly.facts or self._operations)):
                yield Suspect(step.number, "raised", step.raised.line, step.raised.type)

    def _lost_writes(self) -> Iterator[Suspect]:
        """Yield the writes that should have been durable, but that a crash lost after their call had taken effect.

        Nodes lose volatile state by design. A field counts only if it has a cited value that the call did not store, if
        the cited note of a restart reports it or, as the weakest evidence, if the restart reads it from the disk.
        """
        cited = [words for each in self._operations if (words := _value_words(each.argument))]
        report = self._candidates[0].line if self._symptom.kind == "start" else None
        restored = []
        for step in self._calls():
            crash = self._graph.next_crash(step)
            if crash is None or crash.number > self._violation:
                continue
            if step.kind == "start" or any(each.discarded for each in step.effects):
                continue
            stores = [each for each in step.effects if each.kind in {"store", "erase"}]
            later = (each for each in self._record.steps[step.number : crash.number] if each.node == step.node)
            synced = {key for each in later for key in each.synced}
            for store in (each for each in stores if each.name not in synced):
                yield Suspect(step.number, "lost-write", store.line, store.name, crash.number)
            for change in self._graph.lost_changes(step):
                suspect = Suspect(step.number, "lost-write", change.line, change.name, crash.number)
                has_cited_value = not stores and any(words <= _added_words(change) for words in cited)
                if has_cited_value or (report and self._graph.is_read(change, self._symptom, only=report)):
                    yield suspect
                elif self._graph.is_restored(change, step):
                    restored.append(suspect)
        yield from sorted(restored, key=lambda each: -each.step)

    def _adapter_calls(self) -> Iterator[Suspect]:
        """Yield the exception or the write behind a note that upheld recorded for the user's code, as for a CRDT."""
        (_, key, line), step = self._candidates[0], self._symptom
        if key.reason != "noted" or line is not None or step.kind == "start" or step.ran is None:
            return
        if key.subject == "raised":
            yield Suspect(step.number, "raised", self._record.lines_of(step)[-1], "an exception")
        line = self._main_line(step)
        for change in (each for each in step.changes if each.line == line):
            yield Suspect(step.number, "last-write", line, change.name)

    def _repeated_writes(self) -> Iterator[Suspect]:
        """Yield the calls that changed a field for a duplicate, although the first delivery had changed it."""
        for step in self._calls():
            if (first := self._record.first_delivery(step)) and step.number <= self._violation:
                fields = {each.path[:1] for each in first.changes}
                for change in step.changes:
                    if change.path[:1] in fields and self._graph.is_read(change, self._symptom):
                        yield Suspect(step.number, "repeated", change.line, change.name, first.number)

    def _last_writes(self) -> Iterator[Suspect]:
        """Yield the last write of what a wrong read returned.

        If the last write put the value of the latest cited update in place, the state was right and the read is at fault.
        """
        if self._candidates[0].key.reason != "replied" or not self._operations:
            return
        *earlier, read = sorted(self._operations, key=lambda each: each.completion or 0)
        update = next((each for each in reversed(earlier) if each.action != read.action), None)
        reader = self._record.step(self._source_of(read.result).key.step)
        since = next((step.number for step in self._record.steps if update and update.invocation in step.events), 0)
        expected = _value_words(update.argument if update else None)
        write = self._find_write(read, reader, expected, since) if read.argument is None else None
        if write and not (expected and expected <= _added_words(write.change)):
            yield Suspect(write.step, "last-write", write.change.line, write.change.name, reader.number)

    def _source_of(self, result: object) -> Candidate:
        """Return the symptom or, if it only passed on a part of the result, the call of the node that sent it."""
        step = self._symptom
        if step.message is not None and self._graph.is_node(self._record.messages[step.message].sender):
            received = words_of(self._record.messages[step.message].text)
            parts = map(_value_words, result if isinstance(result, tuple) else (result,))
            if any(part and part <= received for part in parts):
                return next((each for each in self._candidates if each.key.step == step.cause), self._candidates[0])
        return self._candidates[0]

    def _find_write(self, read: Operation, reader: Step, expected: set[str], since: int) -> Write | None:
        """Return the last change after step `since` that sets the key of a read, adds its result or removes `expected`."""
        key, returned = _value_words(read.key), _value_words(read.result)
        for step in reversed(self._record.steps[since : reader.number - 1]):
            if step.node != reader.node or step.kind in {"start", "crash"}:
                continue
            for change in (each for each in step.changes if self._graph.is_read(each, reader)):
                old, new, path = words_of(change.old), words_of(change.new), key_words(change)
                has_value = expected & (old - new) or (returned <= new and returned - old)
                is_item = key and path and (key <= path or path <= key)  # either may be composite
                if is_item or (has_value and key <= words_of(change.name) | old | new):
                    return Write(step.number, change)
        return None

    def _overwrites(self) -> Iterator[Suspect]:
        """If a restart reveals the wrong state, yield the writes that removed a cited value from memory or the disk."""
        start, report = self._symptom, self._candidates[0].line
        cited = {word for note in self._anomaly.facts for word in _value_words(note.facts)}
        missing = cited - {word for each in start.effects if each.kind == "note" for word in words_of(each.value)}
        for number, change in reversed([*self._graph.writes_before(start, report)] if start.kind == "start" else []):
            if (missing or cited) & (words_of(change.old) - words_of(change.new)):
                yield Suspect(number, "last-write", change.line, change.name, start.number)

    def _conflicts(self) -> Iterator[Suspect]:
        """If notes of one kind conflict across nodes, yield the call that sent the value of the latest.

        The value is followed back past calls that recorded it and answered one node, as an acceptor does. If the notes
        are equal, as those of two leaders or owners are, the suspect is the call that sent the permission.
        """
        notes, step, source = sorted(self._anomaly.facts, key=lambda each: each.time), self._symptom, None
        if len({each.kind for each in notes}) != 1 or len({each.node for each in notes}) == 1:
            return
        value = _value_words([new for old, new in zip(notes[0].facts, notes[-1].facts, strict=False) if old != new])
        while step.message is not None and self._graph.is_node((message := self._record.messages[step.message]).sender):
            sent, step = next(self._graph.causes(step, None)), self._record.step(message.step)
            has_noted = value and any(each.kind == "note" and value <= words_of(each.value) for each in step.effects)
            if has_noted or value <= words_of(message.text):
                source = sent
            if not has_noted or sum(each.kind == "send" for each in step.effects) > 1:
                break
        if source and (source.line or self._symptom.ran is None):  # the host of an adapter sends without a line
            yield Suspect(source.key.step, "sent", source.line, source.key.subject, source.key.related)

    def _noted_writes(self) -> Iterator[Suspect]:
        """Yield the symptom's last write before its cited note, if that wrote the noted value."""
        step, report = self._symptom, self._candidates[0].line
        noted = [words_of(each.value) for each in step.effects if (each.kind, each.line) == ("note", report)]
        earlier = takewhile(lambda line: line != report, self._record.lines_of(step))
        writing = {each.line for each in step.changes if step.kind != "start"}
        for line in [each for each in earlier if each in writing][-1:]:
            for change in (each for each in step.changes if each.line == line):
                if any(words and words <= words_of(change.new) | key_words(change) for words in noted):
                    yield Suspect(step.number, "last-write", line, change.name)

    def _stopped_timers(self) -> Iterator[Suspect]:
        """Yield the calls that leave their node without a timer."""
        for step in self._calls():
            if step.kind == "timer" and step is self._record.last_timer(step.node):
                yield Suspect(step.number, "stopped")

    def _dead_ends(self) -> Iterator[Suspect]:
        """Yield the calls that ignored what followed from a cited event, and then the timers that could have retried."""
        calls = [(each.key, step) for each, step in zip(self._candidates, self._calls(), strict=True)]
        for key, step in calls:
            if key.reason == "last" and not step.changes:
                yield Suspect(step.number, "acted")
        for key, step in calls:
            if key.reason == "final" and step.kind == "timer" and self._candidates[0].key.reason == "noted":
                yield Suspect(step.number, "acted")

    def _at_caller(self, suspect: Suspect, step: Step) -> Suspect:
        """Move a suspect to the line that built its message, and out of helpers to the caller that best matches it."""
        line, lines = suspect.line, list(reversed(self._record.lines_of(step)))
        reader = self._record.step(suspect.related or self._symptom.number)
        words = words_of(suspect.subject)
        if reader.cause == step.number and reader.message is not None and suspect.kind in {"sent", "acted"}:
            text = self._record.messages[reader.message].text
            words, constructor = words_of(text), re.compile(rf"(?<!case )\b{re.escape(text.partition('(')[0])}\(")
            line = next((at for at in (line, *lines) if at and constructor.search(self._record.source(at))), line)
        while line and (callers := self._graph.callers_of_helper(line, lines)):
            line = max(callers, key=lambda each: len(words & words_of(self._record.source(each))))
            lines.remove(line)
        return replace(suspect, line=line)

    def _is_users(self, line: Line | None) -> bool:
        return line is not None and not self._record.functions[line.function].file.startswith(HELPERS)

    def _main_line(self, step: Step) -> Line | None:
        """Return the last line of a call that changed something, or else that of the function that runs least often."""
        ran = [each for each in reversed(self._record.lines_of(step)) if self._is_users(each)]
        writing = {change.line for change in step.changes}
        calls = self._graph.calls_by_function
        return min(ran, key=lambda line: (line not in writing, calls[line.function]), default=None)


def _value_words(value: object) -> set[str]:
    return set() if value is None else words_of(describe(value))


def _added_words(change: Change) -> set[str]:
    return (words_of(change.new) | key_words(change)) - words_of(change.old)
