"""Construction of the anomaly for a refuted history: its counterexample, its text and its excerpt."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

import msgspec
import numpy as np
import numpy.typing as npt

from ....histories.columnar.columns import ABSENT, CODES
from ....histories.columnar.matching import READS
from ....histories.columnar.pairing import operations as operations_of
from ....histories.event import Kind, Missing, Operation
from ....histories.history import History
from ....histories.values import identity, same
from ....specs.model import Model, get_puts, put_by, shard_of, shown_by
from ...verdict import Anomaly
from ..certificates import confirm_anchored_counterexample
from ..prepare import Prepared, call_of, result_of, signature_of
from ..result import StrategyResult
from ..search.backend import Backend
from ..transitions import START
from .background import Background, find_background
from .forced import Forced, Unseen
from .prefix import Part
from .shrink import Counterexample, Shrinker
from .text import describe_counterexample


class Explanation(msgspec.Struct, frozen=True):
    """An explanation of a refutation.

    Attributes:
        anomaly: The counterexample and its text.
        event: The index of the first impossible event.
        left_out: The number of operations invoked by then that are not in the counterexample.
    """

    anomaly: Anomaly
    event: int
    left_out: int


class Whole(NamedTuple):
    """The full history that a searched part was taken from.

    `on_object` marks the operations on the refuted object. It is None if the part contains all of them.
    """

    history: History
    on_object: npt.NDArray[np.bool_] | None = None

    def count_invoked(self, event: int) -> int:
        """Return how many operations were invoked before this completion event."""
        columns, pairing = self.history.columns, self.history.pairing
        (at,) = np.flatnonzero((pairing.completion != ABSENT) & (columns.index[pairing.completion] == event))
        return int(np.count_nonzero(pairing.began <= pairing.ended[at]))

    def unseen(self, example: Counterexample) -> Unseen:
        """Return the updates of the object before the violation that are not among the operations of `example.parts`."""
        if self.on_object is None:
            return Unseen()
        columns, pairing = self.history.columns, self.history.pairing
        pairing = pairing.take(self.on_object & (pairing.began <= example.prefix.position))
        is_failed = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.FAIL])
        is_considered = np.isin(
            columns.index[pairing.invocation], [part.operation.invocation for part in example.parts]
        )
        ends = pairing.ended[~columns.has_action(READS)[pairing.invocation] & ~is_failed & ~is_considered]
        return Unseen(int(ends.max(initial=-1)), int(np.count_nonzero(ends == ABSENT)))


def explanations(
    history: History,
    case: Prepared,
    results: Sequence[StrategyResult],
    backend: Backend,
    starts: Mapping[int, Sequence[int]],
    whole: Whole,
    *,
    is_summary: bool,
) -> Iterator[Explanation]:
    """Yield a minimal counterexample for the earliest impossible event, then fallbacks: without background, and unshrunk.

    `starts` maps the index of a subhistory to its possible initial state codes, if they differ from the model's.
    """
    first: tuple[int, Shrinker, bool] | None = None
    for position, at in sorted(_bounds(case, results)):
        if first is not None and first[0] <= position:
            break
        start_states = starts.get(at, START)
        shrinker = Shrinker(parts_of(history, case, at), case.signatures, backend, results[at], start_states)
        impossible = shrinker.first_impossible(position)
        if first is None or impossible < first[0]:
            first = impossible, shrinker, at in starts
    assert first is not None, "nothing is refuted"
    position, shrinker, is_assumed = first
    smallest = shrinker.shrink(position)
    if smallest.is_anchored:
        part = smallest.prefix.subhistory([*smallest.others, smallest.last])
        confirm_anchored_counterexample([*map(backend.transitions.state, smallest.starts)], part, case.signatures)
    build = partial(_build_explanation, history, case, backend, whole, is_assumed=is_assumed, is_summary=is_summary)
    order = shrinker.order(smallest)
    yield build(smallest, order)
    yield build(smallest, order, has_background=False)
    everything = shrinker.unshrink(smallest)
    yield build(everything, shrinker.order(everything))


def _bounds(case: Prepared, results: Sequence[StrategyResult]) -> list[tuple[int, int]]:
    """Return, for each refuted subhistory, a lower bound on the time of its first impossible event, and its index."""
    return [
        (int(subhistory.ended[each.stuck_at]), at)
        for at, (subhistory, each) in enumerate(zip(case.subhistories, results, strict=True))
        if each.refuted and each.stuck_at is not None
    ]


def parts_of(history: History, case: Prepared, at: int) -> list[Part]:
    """Return the operations of a subhistory in invocation order, including those that failed."""
    subhistory, columns, pairing = case.subhistories[at], history.columns, history.pairing
    signatures = dict(zip(subhistory.invocation.tolist(), subhistory.signature.tolist(), strict=True))
    has_failed = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.FAIL])
    chosen = has_failed | np.isin(columns.index[pairing.invocation], subhistory.invocation)
    parts = []
    for each in operations_of(columns, pairing.take(chosen)):
        if each.invocation in signatures:
            parts.append(Part(each, signatures[each.invocation]))
        elif same(shard_of(case.model, call_of(case.model, each)), subhistory.name):
            parts.append(Part(each, case.signatures.code(signature_of(history, case.model, each))))
    return parts


def _build_explanation(
    history: History,
    case: Prepared,
    backend: Backend,
    whole: Whole,
    example: Counterexample,
    order: tuple[Operation, ...],
    *,
    is_assumed: bool,
    is_summary: bool,
    has_background: bool = True,
) -> Explanation:
    position, event = example.prefix.failures_until, example.event.operation.completion
    assert event is not None
    forced = Forced(example, case.signatures, backend, whole.unseen(example), is_assumed=is_assumed)
    background = find_background(example, case.signatures, backend, forced) if has_background else Background()
    rejected = _find_rejected_write(whole.history, case.model, example)
    operations = {part.operation.invocation: part.operation for part in example.selected}
    related = (*(part.operation for part in background.parts), *(() if rejected is None else (rejected,)))
    beside = tuple(each for each in related if each.invocation not in operations)
    lines = describe_counterexample(history, case.model, example, forced, background, rejected)
    anomaly = Anomaly(
        kind="not-linearizable",
        explanation=(next(lines),) if is_summary else tuple(lines),
        operations=tuple(sorted((*operations.values(), *beside), key=lambda each: each.began)),
        history=_excerpt(history, example),
        beside=beside,
        order=order,
    )
    shown = sum(part.began_by(position) for part in example.selected)
    return Explanation(anomaly, event, whole.count_invoked(event) - shown)


def _excerpt(history: History, example: Counterexample) -> History:
    """Return the counterexample's events up to the first impossible one, or all of them if the write came after the read."""
    position = example.prefix.failures_until
    operations = [part.operation for part in example.selected]
    if not all(part.began_by(position) for part in example.selected):
        return history.only(operations)
    ends = [part.operation.completion for part in example.selected if part.ended_by(position)]
    wanted = {*(operation.invocation for operation in operations), *ends}
    latest = max(index for index in wanted if index is not None)
    unknown = (operation.completion for operation in operations if operation.outcome is Kind.INFO)
    wanted.update(index for index in unknown if index is not None and index < latest)
    last = {operation.process: operation.invocation for operation in operations}
    followed = (operation for operation in operations if operation.invocation != last[operation.process])
    # With clock skew, such a completion may come after the process's next invocation.
    wanted.update(operation.completion for operation in followed)
    return history.at_rows(
        np.flatnonzero(np.isin(history.columns.index, [each for each in wanted if each is not None]))
    )


def _find_rejected_write(history: History, model: Model[Any], example: Counterexample) -> Operation | None:
    """Return a rejected attempt to write the value that was read, if no other operation wrote it."""
    last = example.last.operation
    call, result = call_of(model, last), result_of(history, model, last)
    if isinstance(result, Missing) or example.sources or get_puts(model) is None:
        return None
    values_read, pairing = {*map(identity, shown_by(model, call, result))}, history.pairing
    if not values_read:
        return None
    false_codes = [code for code, value in enumerate(history.columns.values) if value is False]
    is_rejected = np.isin(history.columns.value[pairing.completion], false_codes) & (pairing.completion != ABSENT)
    for each in operations_of(history.columns, pairing.take(is_rejected)):
        if each.key == last.key and values_read.intersection(map(identity, put_by(model, call_of(model, each)))):
            return each
    return None
