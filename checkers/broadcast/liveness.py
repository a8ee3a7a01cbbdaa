"""Bounded liveness of a broadcast, checked on the operations of the final phase.

The final phase usually begins long before the deadline. If it finds everything in place, the run is upheld. Otherwise
the checker asks for a longer run, in which the final phase begins after the deadline. A request that the
client timeout cuts off there is repeated, and may then wait for the bound.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import ClassVar

from msgspec.structs import replace

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.session_names import client_of_session
from ...histories.values import Value, to_json
from ..runs.deadline import Bound, ask_to_retry, is_cut_off, nanoseconds
from ..runs.notes import milliseconds
from ..runs.timeline import Timeline
from ..verdict import Anomaly, Refuted, Undecided, Verdict, conclude
from .reads import broadcasts, explain, reads, texts_of


@dataclass(frozen=True, kw_only=True)
class _FinalCheck:
    """The base class of the checkers that examine the final phase.

    Attributes:
        bound: The time that nodes get after the quiet phase begins.
    """

    name: ClassVar[str]

    bound: Bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run. A violation refutes only if the final phase began after the deadline."""
        timeline = Timeline(evidence)
        quiet_ns, final_ns = timeline.begin_ns("quiet"), timeline.begin_ns("final")
        if quiet_ns is None or final_ns is None:
            return Undecided("nothing to check: the run has no final phase", is_vacuous=True, checker=self.name)
        final = [
            operation
            for operation in evidence.history.operations
            if (operation.invoked_ns or 0) >= final_ns and operation.completion is not None
            if not timeline.is_dead(operation.node or "")
        ]
        bound_ns = nanoseconds(self.bound, evidence)
        deadline_ns = quiet_ns + bound_ns
        latest = {(client_of_session(each.session), each.action): each for each in final}
        final = [
            each
            for each in final
            if latest[client_of_session(each.session), each.action] is each or not is_cut_off(each, bound_ns, timeline)
        ]
        waited = f"The final phase began {milliseconds(final_ns - (timeline.heal_ns or 0))} after all faults had ended."
        found = self.examine(evidence, final, waited)
        if not isinstance(found, Anomaly):
            return conclude(vacuous=found, checker=self.name, operations=len(evidence.history.operations))
        if final_ns < deadline_ns:
            return Undecided("the run ended before the deadline", until_ns=deadline_ns, checker=self.name)
        cut_off = [each for each in final if is_cut_off(each, bound_ns, timeline)]
        if found.kind != "no-answer" or found.operations[0] not in cut_off:
            return Refuted(found, checker=self.name)
        # Nodes may rely on texts being unique.
        retries = [each if each.action == "read" else replace(each, argument=f"{each.argument}+") for each in cut_off]
        return ask_to_retry(retries, evidence, at_ns=timeline.ended_ns, bound_ns=bound_ns, checker=self.name)

    def examine(self, evidence: Evidence, final: list[Operation], waited: str) -> Anomaly | str:
        """Return a violation, with the sentence `waited` in its explanation; or why the check is vacuous; or ""."""
        raise NotImplementedError


class DeliveredEverywhere(_FinalCheck):
    """Checks that each final read returns every message that a surviving node acknowledged or delivered."""

    name = "delivered-everywhere"

    def examine(self, evidence: Evidence, final: list[Operation], waited: str) -> Anomaly | str:
        """Return the first final read that failed or lacks a message."""
        history, timeline = evidence.history, Timeline(evidence)
        final_ns = timeline.begin_ns("final") or 0
        sent = {text: each for text, each in broadcasts(history).items() if (each[0].invoked_ns or 0) < final_ns}
        due: dict[Value, tuple[int, Operation]] = {}  # how many messages have a text, and an operation that shows it
        for text, origins in sent.items():
            acknowledged = [
                each for each in origins if each.outcome is Kind.OK and not timeline.is_dead(each.node or "")
            ]
            due |= {text: (len(acknowledged), acknowledged[-1])} if acknowledged else {}
        for read in (read for read in reads(history) if not timeline.is_dead(read.node or "")):
            for text, count in Counter(texts_of(read)).items():
                count_due = min(count, len(sent.get(text, ())))
                if count_due > due.get(text, (0, read))[0]:
                    due[text] = count_due, read
        final_reads = [operation for operation in final if operation.action == "read"]
        for read in final_reads:
            if read.outcome is not Kind.OK:
                return explain("no-answer", f"{read.node} did not answer a read.", [read], waited)
            delivered = Counter(texts_of(read))
            for text, (count, shown_by) in due.items():
                if delivered[text] < count:
                    did = "delivered" if shown_by.action == "read" else "acknowledged"
                    what = f"{to_json(text)}," if count == 1 else f"all {count} messages {to_json(text)}, the last of"
                    headline = f"{read.node} has not delivered {what} which {shown_by.node} {did}."
                    return explain("not-delivered", headline, [shown_by, read], waited)
        return "" if due and final_reads else "nothing to check: no message was due at a final read"


class AcceptsBroadcasts(_FinalCheck):
    """Checks that the broadcasts of the final phase are acknowledged."""

    name = "accepts-broadcasts"

    def examine(self, evidence: Evidence, final: list[Operation], waited: str) -> Anomaly | str:  # noqa: ARG002  # the final operations suffice
        """Return the first final broadcast that failed or timed out."""
        sent = [each for each in final if each.action != "read"]
        for operation in sent:
            if operation.outcome is not Kind.OK:
                return explain("no-answer", f"{operation.node} did not acknowledge a broadcast.", [operation], waited)
        return "" if sent else "nothing to check: the final phase has no broadcast"
