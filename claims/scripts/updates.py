"""Tells whether a script has made an update and seen its effect. Otherwise a system that stores nothing would pass.

A system does not declare which of its actions are updates, and an unknown action may be a read. So an update is known by
its standard name, by a model, or by its effect: the same call has returned two different results.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from ...checkers.effects import REGISTER_EFFECTS, ActionEffects, Effects
from ...checkers.evidence import vacuity_reason
from ...checkers.grouping import group_by
from ...checkers.linearizability.observed import effects_of
from ...harness.clients.evidence import ClientEvidence
from ...harness.clients.evidence_rules import rules_for
from ...harness.plan import PlannedOperation
from ...histories.event import Kind, Missing, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import Value, freeze, identity
from ...specs.model import Model

OTHER_UPDATES: Final = ("append", "create", "insert", "post", "propose", "reply", "send", "set", "transfer", "update")
OTHER_READS: Final = ("get-local", "learn", "list", "locate", "range", "search")

CALL_EFFECTS: Final = ActionEffects(
    updates=(*REGISTER_EFFECTS.updates, *OTHER_UPDATES), observations=(*REGISTER_EFFECTS.observations, *OTHER_READS)
)
"""The standard effects, with the other actions of the built-in systems and suites."""


def effects_under(model: Model[Any] | None, history: History) -> Effects:
    """Return the effects that the model gives the calls, or the standard ones if it does not know them all."""
    if model is None or not _knows_all(model, history.operations):
        return CALL_EFFECTS
    return effects_of(model, history) or CALL_EFFECTS


def _knows_all(model: Model[Any], calls: Sequence[Operation]) -> bool:
    return all(each.action in model.actions for each in calls)


def why_no_update(calls: Sequence[Operation], effects: Effects = CALL_EFFECTS) -> str:
    """Return why nothing was proven if no update is known to have been acknowledged, or ""."""
    succeeded = [each for each in calls if each.outcome is Kind.OK]
    if not succeeded:
        return vacuity_reason(calls)
    if any(effects.of(each).updated for each in succeeded):
        return ""
    unknown = sorted({each.action for each in succeeded if not CALL_EFFECTS.of(each).observed})
    if not unknown:
        return "nothing was proven: no update was acknowledged; make one that succeeds, and then read"
    if _has_changed_result(succeeded):
        return ""
    return (
        f"nothing was proven: no result shows that {' or '.join(unknown)} changed anything; "
        "make the same read before and after an update"
    )


def why_untested(model: Model[Any] | None, calls: Sequence[Operation]) -> str:
    """Return why nothing was proven if the calls miss one of the rules for the clients' evidence, or "".

    Unlike a campaign, a script need not reach a capacity, and may expect every call of an action to fail.
    """
    if model is not None and not _knows_all(model, calls):
        model = None
    rules = list(rules_for(model))
    evidence = ClientEvidence.of(calls, rules)
    gaps = [f"{each.reason}; {each.remedy}" for each in evidence.entries(rules) if each.kind != "action"]
    reason = evidence.why_vacuous(rules) or next(iter(gaps), "")
    return f"nothing was proven: {reason}" if reason else ""


def _has_changed_result(calls: Sequence[Operation]) -> bool:
    for repeated in group_by(calls, lambda call: identity((call.action, call.key, call.argument))).values():
        results = {identity(each.result) for each in repeated if not isinstance(each.result, Missing)}
        if len(results) > 1:
            return True
    return False


def calls_of(evidence: Evidence) -> list[Operation]:
    """Return the operations of the clients, without those of the operator."""
    return [each for each in evidence.history.operations if isinstance(each.process, int)]


def writes_of(call: Operation | PlannedOperation) -> list[tuple[Value, Value]]:
    """Return the keys and values that a call may write. Any action that is not known as a read may write its argument."""
    key = freeze(call.key)
    argument = freeze(call.argument)
    if call.action == "txn" and isinstance(argument, tuple):
        return [
            (step[1], step[2]) for step in argument if isinstance(step, tuple) and len(step) == 3 and step[0] != "r"
        ]
    if call.action == "cas" and isinstance(argument, tuple) and argument:
        return [(key, argument[-1])]
    return [] if call.action in CALL_EFFECTS.observations else [(key, argument)]
