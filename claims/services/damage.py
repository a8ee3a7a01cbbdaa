"""The rule for a run with the fault `rot`: a service may stop serving, but must not serve damaged data.

Its history is checked as any other. A damaged node may crash, also on an assertion (see `ServiceNode._reported`).
"""

from __future__ import annotations

from ...checkers.verdict import Undecided, Verdict, finding_fields
from ...harness.services.disks.damage import DAMAGED
from ...histories.evidence import Evidence


def damaged_nodes(evidence: Evidence) -> list[str]:
    """Return the nodes whose files were damaged."""
    return sorted({note.node for note in evidence.trace.of_kind(DAMAGED)})


def excuse_if_damaged(verdict: Verdict, evidence: Evidence) -> Verdict:
    """Return a verdict about unserved calls, or a vacuous one if files were damaged.

    Calls to other nodes are excused too, because those may need the damaged node, as a proxy or a primary does.
    """
    nodes = damaged_nodes(evidence)
    if not nodes or (isinstance(verdict, Undecided) and verdict.until_ns and not verdict.retries):
        return verdict  # after a longer wait, the service may serve wrong results
    reason = f"some calls were not served after the files of {', '.join(nodes)} were damaged, which is allowed"
    return Undecided(reason, is_vacuous=True, **finding_fields(verdict))
