"""Why a history is not linearizable: the part of it that proves so, and who it is about."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec
import numpy as np
import numpy.typing as npt

from ...histories.columns import ABSENT, CODES
from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.pairing import operations as operations_of
from ...histories.turns import READS
from ...histories.values import identity, same
from ...specs.model import Model, put_by, shard_of, shown_by
from ..verdict import Anomaly
from .certificates import must_have_none_from
from .engine import Searcher
from .monitors.values import place_of
from .prefix import Part
from .prepare import Prepared, answer_of, call_of, form_of
from .reduce import Counterexample, Reducer
from .search import Found
from .story import story_of
from .transitions import START


class Explanation(msgspec.Struct, frozen=True):
    """What there is to say.

    Attributes:
        anomaly: the counter-example and its story.
        event: the index of the first impossible event.
        left_out: how many operations that had begun by then are not part of the counter-example.
    """

    anomaly: Anomaly
    event: int
    left_out: int


class Whole(NamedTuple):
    """The history that a searched part is from, and which of its operations are on the object that has no order.

    None where that part has all of them.
    """

    history: History
    on_object: npt.NDArray[np.bool_] | None = None

    def begun(self, event: int) -> tuple[int, int | None]:
        """How many operations had begun when this event ended one, and how many of them on that object."""
        columns, pairing = self.history.columns, self.history.pairing
        (at,) = np.flatnonzero((pairing.completion != ABSENT) & (columns.index[pairing.completion] == event))
        has_begun = pairing.began <= pairing.ended[at]
        here = None if self.on_object is None else int(np.count_nonzero(has_begun & self.on_object))
        return int(np.count_nonzero(has_begun)), here

    def unseen_until(self, example: Counterexample) -> int:
        """Where the last update of the object ended that began in time and was not searched with the example; -1 for none."""
        searched = {part.operation.invocation for part in example.prefix.parts}
        unseen = [part.operation for part in example.parts if example.prefix.holds(part) and not example.is_anchored]
        ends = [each.ended or -1 for each in unseen if each.invocation not in searched and each.action not in READS]
        if self.on_object is not None:
            changes = ~self.history.columns.does(READS)[self.history.pairing.invocation]
            pairing = self.history.pairing.take(
                self.on_object & changes & (self.history.pairing.began <= example.prefix.place)
            )
            known = [part.operation.invocation for part in example.parts]
            ends.append(
                int(pairing.ended[~np.isin(self.history.columns.index[pairing.invocation], known)].max(initial=-1))
            )
        return max(ends, default=-1)


def explanations(
    history: History,
    case: Prepared,
    found: Sequence[Found],
    engine: Searcher,
    starts: Mapping[int, Sequence[int]],
    whole: Whole,
) -> Iterator[Explanation]:
    """The first impossible event of all, and the smallest part of the history that shows why; then larger parts.

    `starts` are the codes of the states in which a shard may have begun, where that is not what the model says.
    """
    first: tuple[int, Reducer] | None = None
    for place, at in sorted(_bounds(case, found)):
        if first is not None and first[0] <= place:
            break
        begun = starts.get(at, START)
        reducer = Reducer(parts_of(history, case, at), case.forms, engine, found[at], begun)
        impossible = reducer.first_impossible(place)
        if first is None or impossible < first[0]:
            first = impossible, reducer
    assert first is not None, "nothing is refuted"
    place, reducer = first
    smallest = reducer.reduced(place)
    if smallest.is_anchored:
        part = smallest.prefix.shard([*smallest.others, smallest.last])
        must_have_none_from([*map(engine.transitions.state, smallest.starts)], part, case.forms)
    yield _told(history, case, smallest, engine, whole, reducer.order(smallest))
    everything = reducer.whole(smallest)
    yield _told(history, case, everything, engine, whole, reducer.order(everything))


def _bounds(case: Prepared, found: Sequence[Found]) -> list[tuple[int, int]]:
    """Of every refuted shard: the place before which nothing is impossible, and which it is."""
    return [
        (int(shard.ended[each.stuck]), at)
        for at, (shard, each) in enumerate(zip(case.shards, found, strict=True))
        if each.refuted and each.stuck is not None
    ]


def parts_of(history: History, case: Prepared, at: int) -> list[Part]:
    """The operations of a shard, the failed ones too, in the order in which they began."""
    shard, columns, pairing = case.shards[at], history.columns, history.pairing
    forms = dict(zip(shard.invocation.tolist(), shard.form.tolist(), strict=True))
    has_failed = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.FAIL])
    chosen = has_failed | np.isin(columns.index[pairing.invocation], shard.invocation)
    parts = []
    for each in operations_of(columns, pairing.take(chosen)):
        if each.invocation in forms:
            parts.append(Part(each, forms[each.invocation]))
        elif same(shard_of(case.model, call_of(case.model, each)), shard.name):
            parts.append(Part(each, case.forms.code(form_of(history, case.model, each))))
    return parts


def _told(
    history: History,
    case: Prepared,
    example: Counterexample,
    engine: Searcher,
    whole: Whole,
    order: tuple[Operation, ...],
) -> Explanation:
    operations = tuple(part.operation for part in example.kept)
    place, event = example.prefix.known, example.event.operation.completion
    assert event is not None
    everywhere, here = whole.begun(event)
    kept = sum(part.began_by(place) for part in example.kept)
    left_out = everywhere - kept
    here = (sum(part.began_by(place) for part in example.parts) if here is None else here) - kept
    anomaly = Anomaly(
        kind="not-linearizable",
        story=(
            *story_of(history, case.forms, example, engine, whole.unseen_until(example)),
            *_refusals(whole.history, case.model, example),
            *_remarks(example, here=here, elsewhere=left_out - here),
        ),
        operations=operations,
        history=_excerpt(history, example),
        order=order,
    )
    return Explanation(anomaly, event, left_out)


def _excerpt(history: History, example: Counterexample) -> History:
    """The events of the counter-example up to the first impossible one; all, where somebody wrote only later what was read."""
    place = example.prefix.known
    operations = [part.operation for part in example.kept]
    if not all(part.began_by(place) for part in example.kept):
        return history.only(operations)
    ends = [part.operation.completion for part in example.kept if part.ended_by(place)]
    wanted = {*(operation.invocation for operation in operations), *ends}
    latest = max(index for index in wanted if index is not None)
    unknown = (operation.completion for operation in operations if operation.outcome is Kind.INFO)
    wanted.update(index for index in unknown if index is not None and index < latest)
    last = {operation.process: operation.invocation for operation in operations}
    went_on = (operation for operation in operations if operation.invocation != last[operation.process])
    wanted.update(
        operation.completion for operation in went_on
    )  # with clocks apart, that may come later than its next one
    return history.at_rows(
        np.flatnonzero(np.isin(history.columns.index, [each for each in wanted if each is not None]))
    )


def _refusals(history: History, model: Model[Any], example: Counterexample) -> Iterator[str]:
    """Who was refused when it wanted to write what the last operation found, where nobody else wrote that."""
    last = example.last.operation
    call, answer = call_of(model, last), answer_of(history, model, last)
    if isinstance(answer, Missing) or example.sources or not hasattr(model, "puts"):
        return
    shown, pairing = {*map(identity, shown_by(model, call, answer))}, history.pairing
    is_refused = history.columns.value[pairing.completion] == place_of(False, history.columns.values)
    for each in (
        operations_of(history.columns, pairing.take(is_refused & (pairing.completion != ABSENT))) if shown else ()
    ):
        if each.key == last.key and shown.intersection(map(identity, put_by(model, call_of(model, each)))):
            yield f"Whoever asked for that was refused: {each}"
            return


def _remarks(example: Counterexample, *, here: int, elsewhere: int) -> list[str]:
    remarks = []
    if here > example.silent:
        remarks.append(without_difference(here - example.silent))
    if example.silent:
        do = "does" if example.silent == 1 else "do"
        remarks.append(f"Left out: {_count(example.silent)} that nobody answered, and that {do} not explain it either")
    if elsewhere and remarks:
        remarks[-1] += f", and {elsewhere} on other objects"
    elif elsewhere:
        remarks.append(f"Left out: {_count(elsewhere)} on other objects")
    if not example.minimal:
        remarks.append("Perhaps more can be left out: the steps for reducing it ran out")
    return remarks


def without_difference(many: int) -> str:
    """The remark on so many operations that were left out."""
    return f"Left out: {_count(many)} that {'makes' if many == 1 else 'make'} no difference"


def _count(number: int) -> str:
    return "1 operation" if number == 1 else f"{number} operations"
