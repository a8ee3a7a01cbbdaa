"""The trace mapping from upheld's quorum store to `QuorumRegister`, with one run per version of a key.

The store has many writers, and the protocol has one. In the run of a version, the register has the value 1 wherever the
store has that version or a later one, and 0 elsewhere. A read is validated in two runs. In that of the version that it
returned, it takes place at its completion and must return 1. In that of the next version, it takes place at its
invocation and must return 0. Replicas only move to later versions, so this implies the other runs. Values must be unique.

An operation whose value no replica has noted has no known version, and is not validated.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import Trace
from ..protocols.quorum_register import QuorumRegister, State, Store
from ..protocols.rules import SpecStep, step
from .notes import DEFAULT_NODES, NoteEvent, nodes_of

__all__ = ["MAP", "VersionEvents"]

ORDER: Final = {"header": 0, "old-read": 1, "holds": 2, "put": 3, "new-read": 3}
"""The order of events that have the same time."""


class VersionEvents:
    """A mapping of the replicas that hold one version, of its write, and of the reads just before and after it.

    Args:
        nodes: The node names.
        reads: The number of reads.
    """

    def __init__(self, nodes: Sequence[str] = DEFAULT_NODES, reads: int = 2) -> None:
        self.nodes = list(nodes)
        self.protocol = QuorumRegister(replicas=len(nodes), readers=reads, writes=1)

    def from_evidence(self, evidence: Evidence) -> Iterator[NoteEvent]:
        stored: list[Any] = [note.facts for note in evidence.trace.of_kind("stored")]
        for key in dict.fromkeys(key for key, _, _ in stored):
            version_of = {value: version for each, version, value in stored if each == key}
            versions = sorted(set(version_of.values()))
            operations = (each for each in evidence.history.operations if each.key == key and each.outcome is Kind.OK)
            events = [
                *({"kind": "header", "time": 0, "version": each, "nodes": evidence.trace.nodes} for each in versions),
                *_replica_events(evidence.trace, key, versions),
                *_operation_events(operations, version_of, versions),
            ]
            for event in sorted(events, key=lambda each: (each["time"], ORDER[each["kind"]])):
                yield {**event, "key": key}

    def run_of(self, event: NoteEvent) -> str:
        return f"of key {event['key']!r} and version {event['version']}"

    def for_events(self, events: Sequence[NoteEvent]) -> VersionEvents:
        return VersionEvents(nodes_of(events[0]), sum("is_new" in event for event in events))

    def steps(self, event: NoteEvent, state: State) -> Iterator[Sequence[SpecStep]]:
        match event["kind"]:
            case "holds" if event["has_version"] and not state.copies[self.nodes.index(event["node"])]:
                begin = [] if state.writes else [step("begin_write")]
                yield [*begin, step("store", self.nodes.index(event["node"]), Store(1))]
            case "put":
                yield [step("end_write")]
            case "old-read" | "new-read":
                yield self.read_steps(state, is_new=event["is_new"])
            case _:
                yield []

    def read_steps(self, state: State, *, is_new: bool) -> list[SpecStep]:
        """Return the steps of a read that hears from the majority that is most likely to give this result."""
        reader = sum(each.phase == "done" for each in state.readers)
        replicas = sorted(self.protocol.replicas, key=state.copies.__getitem__, reverse=is_new)
        replies = [step("hear", reader, replica) for replica in replicas[: len(replicas) // 2 + 1]]
        return [step("begin_read", reader), *replies, step("write_back", reader), step("end_read", reader)]

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        if event["kind"] == "holds":
            return {"has_version": bool(state.copies[self.nodes.index(event["node"])])}
        done = [reader for reader in state.readers if reader.phase == "done"]
        return {"is_new": bool(done[-1].value)} if "is_new" in event else {}


def _replica_events(trace: Trace, key: str, versions: Sequence[Any]) -> Iterator[NoteEvent]:
    """Yield an event for each version that a replica reaches or passes, and for its latest one if it stays or goes back."""
    reached: dict[str, int] = defaultdict(int)
    for note in trace.of_kind("stored", "recovered"):
        facts: Any = note.facts
        if note.kind == "stored" and facts[0] != key:
            continue
        version = facts[1] if note.kind == "stored" else facts[0].get(key)
        old, new = reached[note.node], 0 if version is None else bisect_right(versions, version)
        reached[note.node] = max(old, new)
        for each in versions[old:new] or versions[:old][-1:]:
            yield {"kind": "holds", "time": note.time, "node": note.node, "version": each, "has_version": new >= old}


def _operation_events(
    operations: Iterable[Operation], version_of: Mapping[Any, Any], versions: Sequence[Any]
) -> Iterator[NoteEvent]:
    for operation in operations:
        is_put = operation.action == "put"
        value = operation.argument if is_put else operation.result
        if value is not None and value not in version_of:
            continue  # every replica that stored it had a later version or lost the note
        position = 0 if value is None else bisect_right(versions, version_of[value])
        completion = {"time": operation.completed_ns, "node": operation.node, "version": version_of.get(value)}
        if is_put:
            yield {"kind": "put", **completion}
            continue
        if position:
            yield {"kind": "new-read", **completion, "is_new": True}
        if position < len(versions):
            invocation = {"time": operation.invoked_ns, "node": operation.node, "version": versions[position]}
            yield {"kind": "old-read", **invocation, "is_new": False}


MAP: Final = VersionEvents()
