"""The verdict on a transaction whose result the checkers cannot read.

The client cannot decide this: it may be the user's, and whether a key holds a list depends on other transactions.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ....checkers.verdict import Refuted, RunChecker, Verdict
from ....histories.errors import MalformedHistory
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.values import to_json
from ....impl.conformance.transactions import has_requested_steps
from ...cited_operations import anomaly_from_operations


@dataclass(frozen=True)
class WithReplyCheck:
    """A checker that refutes a run which `checker` cannot read, if one of its results violates the protocol.

    The exception alone proves nothing, because the checker may have a bug. It is raised again if all results are valid.
    """

    checker: RunChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict, or a refutation that cites the first malformed result."""
        try:
            return self.checker(evidence)
        except MalformedHistory, TypeError, ValueError:
            transactions: list[Any] = [each for each in evidence.history.operations if each.action == "txn"]
            writes = {key: action for each in transactions for action, key, _ in each.argument if action != "r"}
            for each in transactions:
                if each.outcome is Kind.OK and (problem := _find_problem(each, writes)):
                    anomaly = anomaly_from_operations("malformed-reply", problem, [each])
                    return Refuted(anomaly, checker="replies", operations=len(transactions))
            raise


def _find_problem(transaction: Operation, writes: Mapping[int, str]) -> str:
    steps: Any = transaction.result
    if not has_requested_steps(steps, transaction.argument):
        return "A transaction must return its steps in order, with the value of each read."
    for action, key, value in steps:
        if action != "r" or value in (None, ()):
            continue
        if key not in writes:
            return f"Key {key} is never written, but a read returned {to_json(value)}."
        if writes[key] == "append" and not isinstance(value, tuple):
            return f"Key {key} holds a list, so a read must return all its elements; it returned {to_json(value)}."
    return ""
