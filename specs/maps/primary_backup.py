"""The trace mapping from a system built on upheld's Raft to `PrimaryBackup`.

The protocol assumes permanent crashes and a perfect failure detector, and the elections provide both: each term's leader
is one replica of the protocol, which crashes when the next leader takes over. The protocol's writes are the acknowledged
entries. Every new leader must have all of them. An entry that a snapshot covers, or whose note was lost in a crash, is
assumed to be the right one.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, TypeAlias

from ..protocols.primary_backup import Copy, PrimaryBackup, State
from ..protocols.rules import SpecStep, step
from .notes import NoteEvent

__all__ = ["MAP", "FailoverNotes"]

Terms: TypeAlias = list[int | None]
"""The term of each entry of a log, or None if the notes do not show it."""


class FailoverNotes:
    """A mapping of the notes about leaders, logs and acknowledgements.

    Args:
        leaders: The number of leaders in the trace.
    """

    def __init__(self, leaders: int = 3) -> None:
        self.protocol = PrimaryBackup(replicas=leaders)

    def for_events(self, events: Sequence[NoteEvent]) -> FailoverNotes:
        return FailoverNotes(max(1, sum(event.get("kind") == "leads" for event in events)))

    def read(self, events: Iterable[NoteEvent]) -> Iterator[NoteEvent]:
        """Yield the leaders by term, each followed by the entries that were first acknowledged before the next term.

        The entries are numbered from 1. A leader gets the field `holds`, the numbers of the earlier ones in its log.
        """
        leaders, acknowledgements = _leaders_and_acknowledgements(events)
        terms = [leader["term"] for leader, _ in leaders]
        by_leader: dict[int, list[NoteEvent]] = defaultdict(list)
        for node_term, event in acknowledgements:
            by_leader[max(0, bisect_right(terms, node_term) - 1)].append(event)
        numbers: dict[tuple[int, int], int] = {}
        for replica, (leader, log) in enumerate(leaders):
            holds = [number for (index, term), number in numbers.items() if log[index - 1 : index] in ([term], [None])]
            yield {**leader, "replica": replica, "holds": holds}
            for event in by_leader[replica]:
                if (entry := (event["index"], event["term"])) not in numbers:
                    numbers[entry] = len(numbers) + 1
                    yield {**event, "number": numbers[entry]}

    def steps(self, event: NoteEvent, state: State) -> Iterator[Sequence[SpecStep]]:
        """Yield the crash of the previous primary, or a write with the copies that its acknowledgement requires."""
        primary = min(state.up)
        if event["kind"] == "leads":
            yield [step("crash", primary)] if event["replica"] else []
        else:
            message = Copy(primary, (*state.logs[primary], event["number"]))
            copies = [step("copy", backup, message) for backup in sorted(state.up - {primary})]
            yield [step("write", event["number"]), *copies, step("answer", message)]

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        return {"holds": state.logs[min(state.up)]} if event["kind"] == "leads" else {}


def _leaders_and_acknowledgements(
    events: Iterable[NoteEvent],
) -> tuple[list[tuple[NoteEvent, Terms]], list[tuple[int, NoteEvent]]]:
    """Return the `leads` notes by term, each with the node's log, and the acknowledgements with their node's term."""
    logs: dict[str, Terms] = defaultdict(list)
    terms: dict[str, int] = defaultdict(int)
    leaders: list[tuple[NoteEvent, Terms]] = []
    acknowledgements: list[tuple[int, NoteEvent]] = []
    for event in events:
        kind, node = event.get("kind"), event.get("node", "")
        if kind in {"term", "restored"}:
            terms[node] = event["term"]
        if kind == "leads":
            leaders.append((event, list(logs[node])))
        elif kind == "acknowledged":
            acknowledgements.append((terms[node], event))
        else:
            _update_log(logs[node], event)
    return sorted(leaders, key=lambda each: each[0]["term"]), acknowledgements


def _update_log(log: Terms, event: NoteEvent) -> None:
    match event.get("kind"):
        case "appended":
            log[event["index"] - 1 :] = [event["term"]]
        case "truncated":
            del log[event["first_index"] - 1 :]
        case "installed":
            index = event["index"]
            is_prefix = log[index - 1 : index] in ([event["term"]], [None])
            log[: index if is_prefix else None] = [None] * index
        case "restored":
            log[: event["snapshot_index"]] = [None] * event["snapshot_index"]
            log[event["last_index"] :] = [None] * (event["last_index"] - len(log))


MAP: Final = FailoverNotes()
