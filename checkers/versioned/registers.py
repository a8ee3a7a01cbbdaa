"""The checker of `versioned-register`: rules on the versions, then ordering by version, then the general strategies."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import filterfalse
from typing import Any, Final

import numpy as np

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Map, identity, same
from ...specs.consistency.lattice import Contradiction
from ...specs.initial_state import with_initial_state
from ...specs.objects.versioned.bindings import shown_version
from ...specs.objects.versioned_register import (
    ARGUMENT_FIELDS,
    RESULT_FIELDS,
    VersionedRegister,
    argument_fields,
)
from ..evidence import require_evidence
from ..linearizability import LinearizabilityCheck
from ..linearizability.observed import effects_of
from ..linearizability.prepare import call_of
from ..linearizability.witness import Witness, find_witness_error
from ..operation_table import format_operation_table
from ..reads_from.relation import Outside
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, finding_fields
from .operations import list_explained_events
from .register_rules import find_conflicts
from .version_order import order_by_version
from .violation import sentence

ORDERED_OPERATIONS_MIN: Final = 20
"""The number of operations from which a key is ordered by version. The general search is quick for fewer."""


@dataclass(frozen=True)
class RegisterChecker:
    """Checks that a history of `versioned-register` is linearizable. `LinearizabilityCheck` describes the attributes."""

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
        starts_absent = self.outside == "nothing" and isinstance(model, VersionedRegister) and model.cells_start is None
        starts_absent &= not history.header.initial_by_key
        verdict: Verdict
        if is_decidable and (conflict := next(find_conflicts(history, numbering, starts_absent=starts_absent), None)):
            operations = sorted(conflict.operations, key=lambda each: each.began)
            explanation = (sentence(conflict.statement), *format_operation_table(operations, history))
            verdict = Refuted(
                Anomaly(conflict.kind, explanation, tuple(operations), history.only(operations)),
                checker="linearizability",
                model=self.model.name,
                method="comparing versions and values",
                operations=len(history.pairing),
                notes=history.remarks,
            )
        else:
            is_ordered = is_decidable and numbering != "opaque" and isinstance(model, VersionedRegister)
            verdict = self._check_keys(history, model if is_ordered else None)
            verdict = require_evidence(verdict, history, effects_of(model, history, is_set_up=True))
        return replace(verdict, coverage=verdict.coverage.with_entries(_unknown_fields(history)))

    def _check_keys(self, history: History, model: Any) -> Verdict:
        """Order the long keys by version if there is a `model` with numbers, and give the others to `LinearizabilityCheck`."""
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
        if not orders:
            return self._search(history, model)
        if (error := find_witness_error(Witness(history, orders), history.only(ordered), model)) is not None:
            raise Contradiction(f"ordering by version gave an order that the model rejects: {error}")
        rest = self._search(history.without(ordered), model)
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

    def _search(self, history: History, model: Any) -> Verdict:
        """Run the general strategies.

        A counterexample for a counter needs all earlier puts. So it is used only if the history has none for versions
        that rise by any amount.
        """
        check = partial(LinearizabilityCheck, steps_max=self.steps_max, outside=self.outside)
        exact, increasing = self.model, self.model.with_numbering("increasing")
        if self.outside != "nothing":
            exact, increasing = exact.with_unknown_start(), increasing.with_unknown_start()
        elif not history.header.initial_by_key:
            exact = exact.with_known_start()
        if not self.explains or model is None or model.numbering != "counter":
            return check(exact, explains=self.explains).decide(history)
        if not isinstance(verdict := check(exact, explains=False).decide(history), Refuted):
            return verdict
        lenient = check(increasing).decide(history)
        return lenient if isinstance(lenient, Refuted) else check(exact).decide(history)


def _is_well_formed(operations: Sequence[Operation], model: VersionedRegister) -> bool:
    """Return whether the operations fit the model, and some result shows a version. `LinearizabilityCheck` reports errors."""
    return any(shown_version(each)[0] is not None for each in operations) and all(
        each.action in model.actions and (each.action != "put" or "value" in argument_fields(call_of(model, each)))
        for each in operations
    )


def _unknown_fields(history: History) -> list[CoverageEntry]:
    """Return an unchecked entry for each part of an argument or result that the model does not have."""
    names: defaultdict[str, list[Operation]] = defaultdict(list)
    for each in history.operations:
        for side, fields, known in (
            ("request", each.argument, ARGUMENT_FIELDS),
            ("response", each.result, RESULT_FIELDS),
        ):
            if isinstance(fields, Map) and not known.issuperset(fields) and not same(each.argument, each.result):
                for name in filterfalse(known.__contains__, fields):
                    names[f"{side}.{name}"].append(each)
        is_bare = each.action != "get" and not isinstance(each.result, Map | Missing | None)
        if is_bare and not same(each.argument, each.result):
            names[f"response.{each.action}"].append(each)
    return [
        CoverageEntry(
            kind="field",
            name=name,
            treatment="unchecked",
            reason="versioned-register does not have it",
            count=len(operations),
            ambiguous_events=list_explained_events(history, name, operations),
        )
        for name, operations in names.items()
    ]
