"""Checks, from the history alone, that a key-value store serves its clients in the final phase."""

from __future__ import annotations

from typing import ClassVar, Final

from ...histories.event import Operation
from ...histories.evidence import Evidence
from ..verdict import Undecided, Upheld, Verdict
from .deadline import METHOD, BoundedLiveness, ask_to_retry
from .timeline import Timeline
lazy from .notes import format_with_error, milliseconds
lazy from .recovery import Recovery, find_unserved

ATTEMPTS_MIN: Final = 2
"""How many attempts of an action must fail for a refutation. One may be lost to a spurious election."""

BASIC_ACTIONS: Final = frozenset({"put", "get"})
"""The actions that every plan probes."""
PROBE_PREFIX: Final = "final-"
"""The prefix of the keys on which the other actions are probed."""


def _final_probes(timeline: Timeline) -> list[Operation]:
    """Return the probes of the final phase. Other requests are late, and may all have gone to followers."""
    final_ns = timeline.begin_ns("final")
    return [
        each
        for each in timeline.evidence.history.operations
        if final_ns is not None and (each.invoked_ns or 0) >= final_ns and each.node not in timeline.removed
        if each.action in BASIC_ACTIONS or str(each.key).startswith(PROBE_PREFIX)
    ]


class ServesAfterHeal(BoundedLiveness):
    """Checks that some probe of each action succeeds in the final phase.

    If none does, an extended run repeats them after the bound, and lets them wait for as long again. The bound can
    therefore be generous without making the runs of a correct system long.
    """

    name: ClassVar[str] = "serves-after-heal"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted if all attempts of an action fail, of which enough were after the bound and not cut off."""
        timeline = Timeline(evidence)
        if (vacuous := self.check_preconditions(timeline)) is not None:
            return vacuous
        probes = _final_probes(timeline)
        if not (unserved := find_unserved(probes)):
            if BASIC_ACTIONS.issubset(each.action for each in probes):
                return Upheld(checker=self.name, method=METHOD, operations=len(probes))
            reason = "nothing to check: the final phase has too few requests"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        deadline = self.deadline(evidence, timeline.heal_ns or 0)
        recovery = Recovery(timeline, due_ns=deadline.at_ns, bound_ns=deadline.bound_ns, attempts=ATTEMPTS_MIN)
        results = [recovery.check(unserved[action]) for action in sorted(unserved, reverse=True)]  # put, get, others
        failed = max((each.failed for each in results), key=len)
        if all(each.retries for each in results):
            retries = [retry for each in results for retry in each.retries]
            at_ns = max(deadline.at_ns, timeline.ended_ns)
            return ask_to_retry(retries, evidence, at_ns=at_ns, bound_ns=deadline.bound_ns, checker=self.name)
        down = ", ".join(sorted(map(str, timeline.permanently_crashed)))
        headline = (
            f"No {failed[0].action} succeeds, although all faults ended at {milliseconds(deadline.since_ns)} and "
            f"{f'a majority is up (without {down})' if down else 'no node was left down'}:"
        )
        explanation = (
            headline,
            *(
                f"  at {milliseconds(each.invoked_ns or 0)}, sent to {each.node or 'any node'}: "
                f"{format_with_error(each)}"
                for each in failed[:5]
            ),
            f"A connected majority must serve requests within {milliseconds(deadline.bound_ns)}.",
        )
        return deadline.refuted("unavailable", explanation, operations=failed[:5])
