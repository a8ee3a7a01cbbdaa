"""The checkers of a partitioning function, which compare the placements of one run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations, pairwise
from typing import Any, NamedTuple

from ....checkers.grouping import group_by
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....harness.simulator.node_errors import DETAILS_SEPARATOR
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....impl.conformance.partitioning import changed_node, key_family
from ..stores.operations import successful
from ..stores.timing import settings_of
from .measures import find_excess_movement, find_imbalance, with_sampling_error


class Placement(NamedTuple):
    """The owner of each key in the result of an operation. An owner that is not among the nodes is "".

    `changes` has the nodes of each request to the same process, up to and including this one.
    """

    operation: Operation
    nodes: tuple[str, ...]
    keys: Sequence[str]
    owners: Sequence[str]
    changes: tuple[tuple[str, ...], ...]

    @property
    def members(self) -> str:
        """The nodes, for an explanation."""
        return f"[{', '.join(self.nodes)}]"


def _placements(evidence: Evidence) -> Iterator[Placement]:
    operations = sorted(successful(evidence.history, {"locate"}), key=lambda each: each.completion or 0)
    notes = [note for note in evidence.trace.of_kind("located") if note.node not in evidence.trace.nodes]
    changes: dict[str | None, tuple[tuple[str, ...], ...]] = {}
    for operation, note in zip(operations, notes, strict=True):
        nodes: Any = operation.argument
        changes[operation.node] = (*changes.get(operation.node, ()), nodes)
        digits = str(note.fact("owners"))
        names = {"?": "", **{str(index): node for index, node in enumerate(nodes)}}
        keys, owners = key_family(str(operation.key), len(digits)), [names[each] for each in digits]
        yield Placement(operation, nodes, keys, owners, changes[operation.node])


def _valid_placements(evidence: Evidence) -> list[Placement]:
    return [each for each in _placements(evidence) if "" not in each.owners]


def _citing(anomaly: Anomaly, *placements: Placement, advice: str) -> Anomaly:
    operations = tuple(each.operation for each in placements)
    return replace(anomaly, explanation=(*anomaly.explanation, advice), operations=operations)


def check_owners(evidence: Evidence) -> Verdict:
    """Check that every request is answered, and that every owner is one of its nodes."""
    placements, anomaly = list(_placements(evidence)), None
    for each in (each for each in placements if anomaly is None and "" in each.owners):
        counts: Any = each.operation.result
        strangers = ", ".join(sorted(set(counts) - set(each.nodes))[:3])
        headline = f"With the nodes {each.members}, {each.keys[each.owners.index('')]} does not go to any of them."
        anomaly = _citing(Anomaly("not-a-member", (headline,)), each, advice=f"The other results include: {strangers}.")
    unanswered = next((each for each in evidence.history.operations if each.outcome is Kind.INFO), None)
    if anomaly is None and unanswered is not None and unanswered.completion is not None:
        headline = "A request got no owners:"
        if evidence.exceptions:
            headline = f"A request failed with an exception: {evidence.exceptions[0].partition(DETAILS_SEPARATOR)[0]}"
        anomaly = Anomaly("no-owner", (headline, f"  {unanswered}"), operations=(unanswered,))
    return conclude(anomaly, vacuous="" if placements else "no key was located", checker="valid-owners")


@dataclass(frozen=True)
class SameOwners:
    """Checks that two placements of the same keys on the same set of nodes are equal.

    Attributes:
        across_processes: Whether to compare the two processes, after the same changes. Otherwise it compares
            placements within one process.
    """

    across_processes: bool

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict on the first pair that differs."""
        groups = group_by(_valid_placements(evidence), lambda each: (each.operation.key, *sorted(each.nodes)))
        pairs = [pair for group in groups.values() for pair in combinations(group, 2) if self._compares(*pair)]
        anomaly = next((self._explain(one, other) for one, other in pairs if one.owners != other.owners), None)
        is_at_risk = any(self.across_processes or one.nodes != other.nodes for one, other in pairs)
        vacuous = "" if is_at_risk else "no two placements could be compared"
        return conclude(anomaly, vacuous=vacuous, checker="same-owners", operations=len(pairs))

    def _compares(self, one: Placement, other: Placement) -> bool:
        is_one_process = one.operation.node == other.operation.node
        return not is_one_process and one.changes == other.changes if self.across_processes else is_one_process

    def _explain(self, one: Placement, other: Placement) -> Anomaly:
        differing = [each for each in zip(one.keys, one.owners, other.owners, strict=True) if each[1] != each[2]]
        (key, first, second), share = differing[0], f"{len(differing):,} of {len(one.keys):,} keys differ."
        if self.across_processes:
            kind, cause = "differs-by-process", "hash() of a string, the order of a set, and random numbers"
            headline = f"With the nodes {one.members}, {key} goes to {first} in one process and to {second} in another."
        else:
            kind, cause = "differs-by-order", "a node's position in a list, colliding points, and an incomplete removal"
            headline = (
                f"{key} goes to {first} with the nodes {one.members}, and later to {second} with {other.members}."
            )
        return _citing(Anomaly(kind, (headline, share)), one, other, advice=f"The usual causes are {cause}.")


def _keys_max(node_count: int, settings: Mapping[str, Any]) -> float:
    """Return the most keys that one node may have."""
    return with_sampling_error((1 + settings["imbalance"]) * settings["keys"] / node_count)


def check_balance(evidence: Evidence) -> Verdict:
    """Check that each node's share of the keys is within the setting `imbalance` of an equal share."""
    settings, placements = settings_of(evidence), _valid_placements(evidence)
    for each in placements:
        counts = {node: each.owners.count(node) for node in each.nodes}
        if anomaly := find_imbalance(counts, str(each.operation.key), each.keys, settings["imbalance"]):
            advice = (
                f"The nodes are {each.members}. A ring needs more points per node, or a larger setting `imbalance`."
            )
            return conclude(_citing(anomaly, each, advice=advice), checker="balance")
    is_at_risk = any(_keys_max(len(each.nodes), settings) < len(each.keys) for each in placements)
    return conclude(vacuous="" if is_at_risk else "one node was allowed to have all keys", checker="balance")


@dataclass(frozen=True)
class MovesLittle:
    """Checks that a join, or else a leave, moves only the share of the node that changes."""

    on_join: bool

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict on consecutive placements of each process.

        A run counts only if a key moved, and if the tolerances do not allow every key to move between other nodes.
        """
        settings, has_moved = settings_of(evidence), False
        needless_max = with_sampling_error(settings["needless_moves"] * settings["keys"])
        groups = group_by(_valid_placements(evidence), lambda each: (each.operation.node, each.operation.key))
        for before, after in (pair for group in groups.values() for pair in pairwise(group)):
            node = changed_node(before.nodes, after.nodes)
            if node is None or (node in after.nodes) != self.on_join:
                continue
            has_moved = has_moved or before.owners != after.owners
            moved_max = _keys_max(max(len(before.nodes), len(after.nodes)), settings) + needless_max
            if anomaly := self._find_excess(before, after, node, moved_max, needless_max):
                return conclude(anomaly, checker="moves-little")
        if needless_max >= settings["keys"]:
            return conclude(vacuous="`needless_moves` allows every key to move", checker="moves-little")
        return conclude(vacuous="" if has_moved else "no key moved", checker="moves-little")

    def _find_excess(
        self, before: Placement, after: Placement, node: str, moved_max: float, needless_max: float
    ) -> Anomaly | None:
        change = f"Adding {node} to {before.members}" if self.on_join else f"Removing {node} from {before.members}"
        anomaly = find_excess_movement(
            before.keys,
            before.owners,
            after.owners,
            change=change,
            node=node,
            moved_max=moved_max,
            needless_max=needless_max,
        )
        advice = f"At most {moved_max:,.0f} may move (`imbalance`), and {needless_max:,.0f} between other nodes (`needless_moves`)."
        return anomaly and _citing(anomaly, before, after, advice=advice)
