"""The order of the violations in one run, and the id by which runs with the same first violation are grouped.

As in Hypothesis, failures are told apart by their origin. The id is computed from one run, without shrinking it.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable
from typing import Final, NamedTuple

import msgspec

from ...checkers.verdict import Refuted
from ...histories.node_error import NodeError
from ..simulator.run import Run, run_plan
from ..system import System
from .properties import Property
lazy from ..shrinking.failure import anomaly_time_ns
lazy from ..steps.selection import is_liveness

EXCEPTION_KINDS: Final = frozenset({"exception", "assertion", "invariant"})
"""The kinds of anomaly that report an entry of `Evidence.raised`."""

NEEDS_QUOTING: Final = re.compile(r"[^\w.:+/-]+")


class Violation(msgspec.Struct, frozen=True, omit_defaults=True):
    """The summary of a refuted claim in one run.

    Attributes:
        claim, kind: The claim and the kind of anomaly.
        headline: The first line of the explanation, unless the checker gives a `headline` in its evidence.
        check: The checker that failed, if the claim is composite, or else "".
        failure: The id of the failure if this is the run's first violation.
    """

    claim: str
    kind: str
    headline: str = ""
    check: str = ""
    failure: str = ""


class Refutation(NamedTuple):
    """A refuted property, with the run that its verdict cites. That may be an extension of the seed's run."""

    prop: Property
    run: Run
    verdict: Refuted

    @property
    def is_liveness(self) -> bool:
        return is_liveness(self.verdict.anomaly.kind, self.verdict.evidence)

    @property
    def check(self) -> str:
        return self.verdict.checker if self.prop.is_composite else ""

    def summarize(self, system: System | None) -> Violation:
        anomaly, failure = self.verdict.anomaly, self.identify(system)
        headline = str(self.verdict.evidence.get("headline") or next(iter(anomaly.explanation), ""))
        return Violation(self.prop.claim, anomaly.kind, headline, self.check, failure)

    def identify(self, system: System | None) -> str:
        """Return the id of the failure that begins with this violation.

        Finding the messages of a liveness failure may take another run. Without the system, they are omitted.
        """
        parts = [self.check or self.prop.claim.rpartition(".")[2], self.verdict.anomaly.kind]
        if raised := self.find_exception():
            parts[1:] = raised[1].type, raised[1].location
        elif "site" in self.verdict.evidence:
            parts[1] = str(self.verdict.evidence["site"])
        elif self.is_liveness and system:
            parts.append("+".join(_repeated_messages(self.run, system)) or "silent")
        return NEEDS_QUOTING.sub("-", ":".join(filter(None, parts)))

    def find_exception(self) -> tuple[int, NodeError] | None:
        """Return the time and the record of the exception that the verdict reports, or None."""
        anomaly = self.verdict.anomaly
        if anomaly.kind not in EXCEPTION_KINDS:
            return None
        cited = {note.time for note in anomaly.facts}
        return next((each for each in self.run.evidence.raised if not cited or each[0] in cited), None)


def in_causal_order(refutations: Iterable[Refutation]) -> list[Refutation]:
    """Sort the violations of safety by time, and put those of liveness after them. Ties keep the order of the claims."""

    def position(each: Refutation) -> tuple[int, ...]:
        if raised := each.find_exception():
            at_ns = raised[0]
        else:
            at_ns = 0 if each.is_liveness else anomaly_time_ns(each.verdict, each.run)
        return not each.prop.is_required, each.is_liveness, at_ns, raised is None, each.prop.is_composite

    return sorted(refutations, key=position)


def _repeated_messages(run: Run, system: System) -> list[str]:
    """Return the kinds of message that a node gets more than once in the second half of the time after the faults."""
    plan = run.plan
    changes_ns = (0, plan.phases.heal_ns, *run.began_ns.values())
    since_ns = (max((each for each in changes_ns if each < run.ended_ns), default=0) + run.ended_ns) // 2
    sends, nodes = run.sends, plan.node_ids
    if sends is None:
        sends = run_plan(plan, system, events_max=run.event_count + 1, records_sends=True).sends or ()
    counts = Counter((receiver, kind) for at_ns, receiver, kind in sends if at_ns >= since_ns and receiver in nodes)
    return sorted({kind for (_, kind), number in counts.items() if number > 1})
