"""The rule for recovery: a group of nodes must serve every action that it is asked for after the faults have ended.

The suites, services and Maelstrom choose the requests, the groups and the limits, and word the verdict. The actions are
those of the requests, so a saved or shrunk plan is held only to the probes that it has (see `harness.probes`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from msgspec.structs import replace

from ...histories.event import Kind, Operation
from ...histories.session_names import client_of_session
from ..grouping import group_by
from .deadline import as_sent, is_cut_off
from .timeline import Timeline


def find_unserved(requests: Iterable[Operation]) -> dict[str, list[Operation]]:
    """Return the requests of each action that never succeeded. A `cas` that returns false has succeeded."""
    by_action = group_by(requests, lambda each: each.action)
    return {action: sent for action, sent in by_action.items() if all(each.outcome is not Kind.OK for each in sent)}


class RecoveryResult(NamedTuple):
    """The failures that count, and the requests that must fail as well before the nodes are known to be unavailable."""

    failed: list[Operation]
    retries: list[Operation]


@dataclass(frozen=True)
class Recovery:
    """Decides whether unserved requests show that nodes have not recovered.

    Attributes:
        timeline: The timeline of the run.
        due_ns: The time from which a request must succeed.
        bound_ns: How long a request must wait before its timeout counts, or None if any timeout does.
        attempts: How many requests must fail.
    """

    timeline: Timeline
    due_ns: int = 0
    bound_ns: int | None = None
    attempts: int = 1

    def check(self, unserved: Sequence[Operation], nodes: Collection[str] = ()) -> RecoveryResult:
        """Check that enough of these requests failed at each of `nodes`, or in total if no nodes are given."""
        failed = list(filter(self._counts, unserved))
        sent = [as_sent(each, self.timeline.evidence) for each in unserved]
        retries: list[Operation] = []
        for node in nodes:
            at_node = [each for each in sent if each.node == node]
            missing = self.attempts - sum(map(self._counts, at_node))
            retries += [replace((at_node or sent)[-1], node=node)] * missing
        if not nodes and len(failed) < self.attempts:
            retries += {client_of_session(each.session): each for each in sent}.values()
        return RecoveryResult(failed, retries)

    def _counts(self, request: Operation) -> bool:
        has_waited = self.bound_ns is None or not is_cut_off(request, self.bound_ns, self.timeline)
        return has_waited and (request.invoked_ns or 0) >= self.due_ns
