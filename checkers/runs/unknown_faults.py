"""Verdicts on runs with faults whose effects are unknown. A violation that such a fault could explain is undecided."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence

from ...histories.evidence import Evidence
from ..verdict import Refuted, Undecided, Verdict, finding_fields
from .timeline import ActiveFault, Timeline


def possible_halts(timeline: Timeline, nodes: Collection[str]) -> list[ActiveFault]:
    """Return the faults that may or may not have halted a node. One that names none of `nodes` is listed for each."""
    halts = []
    for fault in timeline.faults:
        if fault.traits.node != "unknown":
            continue
        if fault.target in nodes:
            halts.append(fault)
        else:
            halts += [fault._replace(target=node) for node in nodes]
    return halts


def check_with_possible_pauses(
    check: Callable[[Evidence, Sequence[ActiveFault]], Verdict], evidence: Evidence
) -> Verdict:
    """Return the verdict of `check` on a run and its faults. It refutes only if it would with unknown faults as pauses."""
    timeline = Timeline(evidence)
    verdict = check(evidence, timeline.faults)
    if not isinstance(verdict, Refuted):
        return verdict
    halts = possible_halts(timeline, evidence.trace.nodes)
    if not halts:
        return verdict
    pauses = [fault._replace(kind="pause") for fault in halts]
    with_pauses = check(evidence, [*timeline.faults, *pauses])
    if isinstance(with_pauses, Refuted):
        return with_pauses
    return Undecided(describe_unknown(f"the anomaly {verdict.anomaly.kind}", halts), **finding_fields(verdict))


def describe_unknown(violation: str, faults: Iterable[ActiveFault]) -> str:
    """Return the reason why a violation is undecided."""
    kinds = ", ".join(sorted({repr(fault.kind) for fault in faults}))
    return (
        f"a fault with unknown effects ({kinds}) may explain {violation}; "
        "record its end as `undo-KIND` or `heal`, record it as a kind in `upheld list faults`, or run without it"
    )
