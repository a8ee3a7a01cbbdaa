"""Construction of the anomaly for a refuted history: its counterexample, its text and its excerpt."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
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

    def count_invoked(self, event: int) -> tuple[int, int | None]:
        """Return how many operations were invoked before this completion event, in total and on the refuted object."""
        columns, pairing = self.history.columns, self.history.pairing
        (at,) = np.flatnonzero((pairing.completion != ABSENT) & (columns.index[pairing.completion] == event))
        is_invoked = pairing.began <= pairing.ended[at]
        on_object = None if self.on_object is None else int(np.count_nonzero(is_invoked & self.on_object))
        return int(np.count_nonzero(is_invoked)), on_object

    def unseen_until(self, example: Counterexample) -> int:
        """Return the last completion time of a relevant update that was not searched with `example`, or -1 if none."""
        searched = {part.operation.invocation for part in example.prefix.parts}
        unseen = [part.operation for part in example.parts if example.prefix.includes(part) and not example.is_anchored]
        ends = [each.ended or -1 for each in unseen if each.invocation not in searched and each.action not in READS]
        if self.on_object is not None:
            is_update = ~self.history.columns.has_action(READS)[self.history.pairing.invocation]
            pairing = self.history.pairing.take(
                self.on_object & is_update & (self.history.pairing.began <= example.prefix.position)
            )
            considered = [part.operation.invocation for part in example.parts]
            ends.append(
                int(pairing.ended[~np.isin(self.history.columns.index[pairing.invocation], considered)].max(initial=-1))
            )
        return max(ends, default=-1)


def explanations(
    history: History,
    case: Prepared,
    results: Sequence[StrategyResult],
    backend: Backend,
    starts: Mapping[int, Sequence[int]],
    whole: Whole,
) -> Iterator[Explanation]:
    """Yield a minimal counterexample for the earliest impossible event, then the unshrunk one as a fallback.

    `starts` maps the index of a subhistory to its possible initial state codes, if they differ from the model's.
    """
    first: tuple[int, Shrinker] | None = None
    for position, at in sorted(_bounds(case, results)):
        if first is not None and first[0] <= position:
            break
        start_states = starts.get(at, START)
        shrinker = Shrinker(parts_of(history, case, at), case.signatures, backend, results[at], start_states)
        impossible = shrinker.first_impossible(position)
        if first is None or impossible < first[0]:
            first = impossible, shrinker
    assert first is not None, "nothing is refuted"
    position, shrinker = first
    smallest = shrinker.shrink(position)
    if smallest.is_anchored:
        part = smallest.prefix.subhistory([*smallest.others, smallest.last])
        confirm_anchored_counterexample([*map(backend.transitions.state, smallest.starts)], part, case.signatures)
    yield _build_explanation(history, case, smallest, backend, whole, shrinker.order(smallest))
    everything = shrinker.unshrink(smallest)
    yield _build_explanation(history, case, everything, backend, whole, shrinker.order(everything))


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
    example: Counterexample,
    backend: Backend,
    whole: Whole,
    order: tuple[Operation, ...],
) -> Explanation:
    operations = tuple(part.operation for part in example.selected)
    position, event = example.prefix.failures_until, example.event.operation.completion
    assert event is not None
    invoked, here = whole.count_invoked(event)
    shown = sum(part.began_by(position) for part in example.selected)
    left_out = invoked - shown
    here = (sum(part.began_by(position) for part in example.parts) if here is None else here) - shown
    later = len(whole.history.pairing) - invoked - (len(example.selected) - shown)
    anomaly = Anomaly(
        kind="not-linearizable",
        explanation=(
            *describe_counterexample(history, case.signatures, example, backend, whole.unseen_until(example)),
            *_rejected_write_lines(whole.history, case.model, example),
            *_remarks(example, here=here, elsewhere=left_out - here, later=later),
        ),
        operations=operations,
        history=_excerpt(history, example),
        order=order,
    )
    return Explanation(anomaly, event, left_out)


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


def _rejected_write_lines(history: History, model: Model[Any], example: Counterexample) -> Iterator[str]:
    """Yield a line about a rejected attempt to write the value that was read, if no other operation wrote it."""
    last = example.last.operation
    call, result = call_of(model, last), result_of(history, model, last)
    if isinstance(result, Missing) or example.sources or get_puts(model) is None:
        return
    values_read, pairing = {*map(identity, shown_by(model, call, result))}, history.pairing
    false_codes = [code for code, value in enumerate(history.columns.values) if value is False]
    is_rejected = np.isin(history.columns.value[pairing.completion], false_codes)
    for each in (
        operations_of(history.columns, pairing.take(is_rejected & (pairing.completion != ABSENT)))
        if values_read
        else ()
    ):
        if each.key == last.key and values_read.intersection(map(identity, put_by(model, call_of(model, each)))):
            yield f"The attempt to write that value was rejected: {each}"
            return


def _remarks(example: Counterexample, *, here: int, elsewhere: int, later: int) -> list[str]:
    remarks = []
    if here > example.pending_removed:
        remarks.append(irrelevant_remark(here - example.pending_removed))
    if example.pending_removed:
        pending = (
            "1 pending operation that does"
            if example.pending_removed == 1
            else f"{example.pending_removed} pending operations that do"
        )
        remarks.append(f"Left out: {pending} not explain it either")
    if elsewhere and remarks:
        remarks[-1] += f", and {elsewhere} on other objects"
    elif elsewhere:
        remarks.append(f"Left out: {_count(elsewhere)} on other objects")
    if later and remarks:
        remarks[-1] += f"; also {later} invoked after the violation"
    if not example.minimal:
        remarks.append("The counterexample may not be minimal: shrinking reached its step limit")
    return remarks


def irrelevant_remark(count: int) -> str:
    """Return the line that counts the irrelevant operations that were omitted."""
    return f"Left out: {_count(count)} that {'makes' if count == 1 else 'make'} no difference"


def _count(number: int) -> str:
    return "1 operation" if number == 1 else f"{number} operations"
