"""The checker of `versioned-kv`: direct rules first, then a search in the order of the revisions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from ...histories.coverage import Coverage, CoverageEntry
from ...histories.event import Missing
from ...histories.history import History
from ...specs.consistency.lattice import Contradiction
from ...specs.objects.versioned_kv import FIRST_REVISION, VersionedKeyValue
from ..advice import Advice
from ..evidence import require_evidence
from ..linearizability.observed import effects_of
from ..linearizability.witness import Witness, find_witness_error
from ..reads_from.relation import Outside
from ..step_limits import scaled_limit
from ..verdict import Refuted, Undecided, Upheld, Verdict
from .dead_end import explain_dead_end
from .operations import NEVER, StoreOperation, parse_operations
from .rules import find_violations
from .search import Configuration, Search, StepLimitReached
from .streams import events_of, split_streams
from .timeline import Timeline
from .violation import Violation, operations_of, sentence, to_anomaly

STEPS_BASE: Final = 200_000
STEPS_PER_OPERATION: Final = 40

_EXCUSED: Final = {
    "nothing": (),
    "start": ("thin-air-read",),
    "anything": ("thin-air-read", "lost-write", "impossible-result", "revision-gap"),
}
"""The violations of `rules.py` that each kind of omission may explain."""


@dataclass(frozen=True)
class RevisionChecker:
    """Checks that a history of `versioned-kv` is linearizable, and that its watch streams are right.

    Attributes:
        model: The model. If neither it nor the header gives the first revision, any is allowed.
        steps_max: The step limit of the search, or None for one that is linear in the history.
        outside: What the history may omit. Unless it is `nothing`, a violation that this may explain is undecided.
    """

    model: VersionedKeyValue = VersionedKeyValue()  # noqa: RUF009  # a model is immutable
    steps_max: int | None = None
    outside: Outside = "nothing"

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. The `Witness` of an upheld one starts at the revision `evidence["first_revision"]`.

        Raises:
            UsageError: The model lacks an action of the history.
            MalformedHistory: An argument or a result does not have the documented form.
        """
        about: dict[str, Any] = {
            "checker": "linearizability",
            "model": self.model.name,
            "method": "ordering by revision",
            "operations": len(history.pairing),
            "notes": history.remarks,
        }
        if not history.header.has_real_time:
            reason = "not applicable: the times come from several clocks of unknown error; pass --clock-error"
            return Undecided(reason, **about)
        if history.header.initial_by_key:
            return Undecided("versioned-kv starts empty; record the initial values as puts", **about)
        initial = history.header.initial
        model = self.model if isinstance(initial, Missing) else self.model.with_initial(initial)
        operations, entries = parse_operations(history, model)
        about |= {"coverage": Coverage(tuple(entries)), "evidence": _count_evidence(operations)}
        timeline = Timeline(operations)
        if violation := next(find_violations(operations, timeline), None):
            return self._refute(violation, history, about)
        steps_max = scaled_limit(self.steps_max or STEPS_BASE + STEPS_PER_OPERATION * len(operations))
        search = Search(operations, timeline, steps_max)
        try:
            for first in _first_revisions(model, operations, timeline):
                if found := search.run(first):
                    return _uphold(found, first, history, about)
        except StepLimitReached:
            reached = search.furthest.store.latest.revision if search.furthest else FIRST_REVISION
            advice = Advice("Raise --steps", "steps")
            return Undecided(
                f"the search reached revision {reached} and then its limit of {search.steps - 1:,} steps, because too "
                f"few results show which write created each revision. {advice.text}, or record a watch of all keys",
                advice=(advice,),
                **about,
            )
        violation = explain_dead_end(search, timeline)
        if self.outside != "nothing":
            return _excuse(violation, about)
        return self._refute(violation, history, about)

    def _refute(self, violation: Violation, history: History, about: dict[str, Any]) -> Verdict:
        if violation.kind in _EXCUSED[self.outside]:
            return _excuse(violation, about)
        part = history.only(operations_of(violation))
        operations, _ = parse_operations(part, self.model)
        alone = next(find_violations(operations, Timeline(operations)), None)
        is_self_contained = alone is not None and alone.kind == violation.kind
        if violation.kind == "thin-air-read":
            about["notes"] += ("this assumes that the store was empty at first; if it was not, pass --initial unknown",)
        return Refuted(to_anomaly(violation, history, part if is_self_contained else None), **about)


def _excuse(violation: Violation, about: dict[str, Any]) -> Undecided:
    return Undecided(
        f"{sentence(violation.statement)} Keys or writes that the history omits may explain this. To decide it, record "
        "a history that starts from an empty store",
        **about,
    )


def _first_revisions(model: VersionedKeyValue, operations: Sequence[StoreOperation], timeline: Timeline) -> list[int]:
    """Return the revisions at which the store may have been empty, the most likely first."""
    if model.first_revision is not None:
        return [model.first_revision]
    highest = min((NEVER, *(each.latest_start for each in operations), *(each - 1 for each in timeline.changes)))
    if highest == NEVER:
        return [FIRST_REVISION]
    deadline = min((each.ended for each in operations if each.latest_start < NEVER), default=NEVER)
    earlier_writes = sum(each.operation.began < deadline for each in timeline.unplaced.all)
    revisions = range(max(highest, 0), max(highest - earlier_writes, 0) - 1, -1)
    return sorted(revisions, key=lambda revision: revision != FIRST_REVISION)


def _uphold(found: Configuration, first_revision: int, history: History, about: dict[str, Any]) -> Verdict:
    placed = found.operations()
    if not any(each.result for each in placed):
        return Undecided("no operation returned a result that could have been wrong", is_vacuous=True, **about)
    order = np.array([each.operation.invocation for each in placed], dtype=np.int64)
    witness = Witness(history, [(None, order)])
    if (error := find_witness_error(witness, history, VersionedKeyValue(first_revision))) is not None:
        raise Contradiction(f"ordering by revision gave an order that the model rejects: {error}")
    about["evidence"] |= {
        "first_revision": first_revision,
        "last_revision": found.store.latest.revision,
        "pending_placed": found.used.bit_count(),
    }
    reason = f"the store is taken to be empty at revision {first_revision}"
    start = CoverageEntry(
        kind="initial", name="revision", treatment="interpreted", reason=reason, remedy="pass --initial REVISION"
    )
    upheld = Upheld(witness, **about | {"coverage": about["coverage"].with_entries([start])})
    return require_evidence(upheld, history, effects_of(VersionedKeyValue(first_revision), history))


def _count_evidence(operations: Sequence[StoreOperation]) -> dict[str, int]:
    outcomes = Counter(each.succeeded for each in operations if each.request.conditions)
    return {
        "revisions": sum(each.revision is not None for each in operations),
        "conditions_held": outcomes[True],
        "conditions_failed": outcomes[False],
        "watch_streams": len(split_streams(operations)),
        "watch_events": sum(len(events_of(each)) for each in operations if each.is_watch),
        "pending": sum(each.result is None for each in operations),
    }
