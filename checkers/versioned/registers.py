"""The checker of `versioned-register`: rules on the versions, then ordering by version, then the general strategies.

Order repair sees only values, and a search through many indeterminate writes may not end. So the violations that show
in the versions alone are found directly, in O(n log n) time.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

import numpy as np

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Map, Value, identity, same
from ...specs.consistency.lattice import Contradiction
from ...specs.model import with_initial_state
from ...specs.objects.versioned.bindings import deleted_keys, shown_version
from ...specs.objects.versioned_register import (
    ARGUMENT_FIELDS,
    RESULT_FIELDS,
    Numbering,
    VersionedRegister,
    argument_fields,
)
from ..linearizability import Linearizable
from ..linearizability.prepare import call_of
from ..linearizability.witness import Witness, find_witness_error
from ..operation_table import format_operation_table
from ..reads_from.relation import Outside
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, finding_fields
from .version_order import order_by_version
from .violation import name_key, quote, sentence

ORDERED_OPERATIONS_MIN: Final = 20
"""The number of operations from which a key is ordered by version. The general search is quick for fewer."""


class _Shown(NamedTuple):
    operation: Operation
    version: Any
    value: Value | Missing


class _Conflict(NamedTuple):
    kind: str
    statement: str
    operations: tuple[Operation, Operation]


@dataclass(frozen=True)
class RegisterChecker:
    """Checks that a history of `versioned-register` is linearizable. `Linearizable` describes the attributes."""

    model: VersionedRegister
    steps_max: int | None = None
    outside: Outside = "nothing"
    explains: bool = True

    def check(self, history: History, /) -> Verdict:
        """Return the verdict.

        Raises:
            UsageError: The model lacks an action of the history.
            MalformedHistory: An argument does not have the documented form.
        """
        model = with_initial_state(self.model, history)
        numbering = model.numbering if isinstance(model, VersionedRegister) else "opaque"
        is_decidable = history.header.has_real_time and self.outside != "anything"
        verdict: Verdict
        if is_decidable and (conflict := next(_find_conflicts(history, numbering), None)):
            operations = sorted(conflict.operations, key=lambda each: each.began)
            explanation = (sentence(conflict.statement), *format_operation_table(operations, history))
            verdict = Refuted(
                Anomaly(conflict.kind, explanation, tuple(operations), history.only(operations)),
                checker="linearizability",
                model=self.model.name,
                method="comparing versions",
                operations=len(history.pairing),
                notes=history.remarks,
            )
        else:
            is_ordered = is_decidable and numbering != "opaque" and isinstance(model, VersionedRegister)
            verdict = self._check_keys(history, model if is_ordered else None)
        return replace(verdict, coverage=verdict.coverage.with_entries(_unknown_fields(history)))

    def _check_keys(self, history: History, model: Any) -> Verdict:
        """Order the long keys by version if there is a `model` with numbers, and give the others to `Linearizable`."""
        by_key: dict[Any, list[Operation]] = {}
        for each in history.operations if model and history.header.nil_read == "absent" else ():
            if each.outcome is not Kind.FAIL:
                by_key.setdefault(identity(each.key), []).append(each)
        orders, ordered = [], list[Operation]()
        for operations in by_key.values():
            is_eligible = len(operations) >= ORDERED_OPERATIONS_MIN and _is_well_formed(operations, model)
            if is_eligible and (order := order_by_version(operations, history, model)) is not None:
                orders.append((operations[0].key, np.array(order, dtype=np.int64)))
                ordered += operations
        general = self.model.with_known_start() if self.outside == "nothing" else self.model
        checker = Linearizable(general, steps_max=self.steps_max, outside=self.outside, explains=self.explains)
        if not orders:
            return checker.check(history)
        if (error := find_witness_error(Witness(history, orders), history.only(ordered), model)) is not None:
            raise Contradiction(f"ordering by version gave an order that the model rejects: {error}")
        rest = checker.check(history.without(ordered))
        about = finding_fields(rest, operations=len(history.pairing), method="ordering by version")
        if isinstance(rest, Refuted) or (isinstance(rest, Undecided) and not rest.is_vacuous):
            return replace(rest, operations=len(history.pairing))
        if isinstance(rest, Upheld):
            orders += rest.witness.orders
        else:  # a vacuous verdict has no witness, but then any order will do
            done = {identity(key) for key, _ in orders}
            others = [each for key, each in by_key.items() if key not in done]
            orders += [
                (each[0].key, np.array([one.invocation for one in each if not one.is_pending])) for each in others
            ]
        return Upheld(Witness(history, orders, outside=self.outside), **about)


def _is_well_formed(operations: Sequence[Operation], model: VersionedRegister) -> bool:
    """Return whether the operations fit the model, and some result shows a version. `Linearizable` reports errors."""
    return any(shown_version(each)[0] is not None for each in operations) and all(
        each.action in model.actions and (each.action != "put" or "value" in argument_fields(call_of(model, each)))
        for each in operations
    )


def _find_conflicts(history: History, numbering: Numbering) -> Iterator[_Conflict]:
    by_key: dict[Any, list[_Shown]] = {}
    deleted = deleted_keys(history)
    for each in history.operations:
        if each.outcome is Kind.OK and identity(each.key) not in deleted:
            by_key.setdefault(identity(each.key), []).append(_Shown(each, *shown_version(each)))
    for results in by_key.values():
        versioned = [each for each in results if each.version is not None]
        yield from _shared_versions(versioned, numbering)
        if numbering != "opaque":
            yield from _shared_conditions(results)
            yield from _falling_versions([each for each in versioned if type(each.version) is int])


def _shared_versions(results: Sequence[_Shown], numbering: Numbering) -> Iterator[_Conflict]:
    """A version stands for one value, and a number also for one put."""
    first: dict[Any, _Shown] = {}
    for each in sorted(results, key=lambda each: each.operation.action != "put"):
        is_put = each.operation.action == "put"
        if (numbering == "clock" and not is_put) or isinstance(each.value, Missing):
            continue
        other = first.setdefault(identity(each.version), each)
        if other is not each and (not same(other.value, each.value) or (is_put and numbering != "opaque")):
            version = f"version {quote(each.version)} of {name_key(each.operation.key)}"
            statement = (
                f"two puts both created {version}."
                if is_put
                else f"{version} has the value {quote(other.value)}, but a get returned it with {quote(each.value)}."
            )
            yield _Conflict("duplicate-version", statement, (other.operation, each.operation))


def _shared_conditions(results: Sequence[_Shown]) -> Iterator[_Conflict]:
    """Only one put can replace a version."""
    first: dict[Any, Operation] = {}
    for each, _, value in results:
        if each.action == "put" and not isinstance(value, Missing) and isinstance(each.argument, Map):
            required = each.argument.get("if_version")
            if required is not None and (other := first.setdefault(identity(required), each)) is not each:
                statement = (
                    f"two puts both required version {quote(required)} of {name_key(each.key)}, and both succeeded. "
                    "The first to take effect changed the version."
                )
                yield _Conflict("lost-update", statement, (other, each))


def _falling_versions(results: Sequence[_Shown]) -> Iterator[_Conflict]:
    """An operation returns at least each version that was returned before it began, and a put returns a higher one."""
    by_end, position = sorted(results, key=lambda each: each.operation.ended or 0), 0
    highest: _Shown | None = None
    for each in results:
        while position < len(by_end) and (earlier := by_end[position]).operation.precedes(each.operation):
            highest = earlier if highest is None or earlier.version > highest.version else highest
            position += 1
        is_put = each.operation.action == "put"
        if highest is not None and each.version - is_put < highest.version:
            statement = (
                f"after a {highest.operation.action} of {name_key(each.operation.key)} returned version "
                f"{highest.version}, a {each.operation.action} must return {'a higher one' if is_put else 'at least that'}; "
                f"it returned {each.version}."
            )
            yield _Conflict("stale-revision", statement, (highest.operation, each.operation))


def _unknown_fields(history: History) -> list[CoverageEntry]:
    """Return an unchecked entry for each part of an argument or result that the model does not have."""
    counts: Counter[str] = Counter()
    for each in history.operations:
        for side, fields, known in (
            ("request", each.argument, ARGUMENT_FIELDS),
            ("response", each.result, RESULT_FIELDS),
        ):
            if isinstance(fields, Map) and not known.issuperset(fields) and not same(each.argument, each.result):
                counts.update(f"{side}.{name}" for name in fields if name not in known)
        is_bare = each.action != "get" and not isinstance(each.result, Map | Missing | None)
        counts.update([f"response.{each.action}"] if is_bare and not same(each.argument, each.result) else ())
    return [
        CoverageEntry(
            kind="field",
            name=name,
            treatment="unchecked",
            reason="versioned-register does not have it",
            count=count,
            ambiguous_events=history.columns.index.tolist() if name.startswith("request.") else (),
        )
        for name, count in counts.items()
    ]
