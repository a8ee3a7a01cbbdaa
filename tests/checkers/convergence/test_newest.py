"""The newest write wins, judged from final reads; and checkers of final reads that wait for the bound."""

from __future__ import annotations

import pytest

from upheld.checkers.convergence.quiescence import AfterSettling
from upheld.checkers.convergence.registers import NewestWins
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, on_history
from upheld.claims.clients import HandledLocally
from upheld.histories.event import Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History, HistoryBuilder
from upheld.histories.trace import Trace


def history(*writes: tuple[int, int, int], final: int, heal_ns: int = 10) -> History:
    """Writes as (value, begin, end) by a process each; then a final read of this value at 100."""
    lines = [(at, number, kind, value) for number, (value, begin, end) in enumerate(writes)
             for at, kind in ((begin, Kind.INVOKE), (end, Kind.OK))]  # fmt: skip
    builder = HistoryBuilder()
    for time, process, kind, value in sorted(lines):
        builder.add(process, kind, "write", value=value, time=time)
    for phase, time in (("heal", heal_ns), ("quiet", 90), ("final", 99)):
        builder.add("phases", Kind.INFO, phase, time=time)
    builder.add(99, Kind.INVOKE, "read", time=100)
    builder.add(99, Kind.OK, "read", value=final, time=101)
    return builder.build()


def test_a_value_that_was_overwritten_knowingly_must_not_be_there_in_the_end() -> None:
    verdict = NewestWins().check(history((1, 0, 1), (2, 2, 3), final=1))
    assert isinstance(verdict, Refuted)
    assert [operation.argument for operation in verdict.anomaly.operations] == [1, 2, None]


@pytest.mark.parametrize("final", [1, 2])
def test_either_of_two_concurrent_writes_may_win(final: int) -> None:
    assert isinstance(NewestWins().check(history((1, 0, 5), (2, 2, 3), final=final)), Upheld)


def test_without_a_write_that_is_read_nobody_knows() -> None:
    assert isinstance(NewestWins().check(history((1, 0, 1), final=7)), Undecided)


@pytest.mark.parametrize(("rest_ns", "expected"), [(89, Upheld), (90, Undecided)])
def test_final_reads_count_only_after_the_time_that_replicas_were_promised(
    rest_ns: int, expected: type[Verdict]
) -> None:
    judge = AfterSettling(checker=on_history(NewestWins()), rest_ns=rest_ns, updates=("write",))
    verdict = judge(Evidence(history((1, 0, 1), final=1), Trace()))
    assert isinstance(verdict, expected)


def test_the_time_counts_from_the_last_write_where_that_is_later() -> None:
    judge = AfterSettling(checker=on_history(NewestWins()), rest_ns=50, updates=("write",))
    assert isinstance(judge(Evidence(history((1, 40, 60), final=1), Trace())), Undecided)


def asked(*answers: tuple[str, Kind, str | None]) -> History:
    """Writes by their asked node, their end, and the node that ended them."""
    builder = HistoryBuilder()
    for process, (node, kind, by) in enumerate(answers):
        builder.add(process, Kind.INVOKE, "write", value=process, node=node)
        builder.add(process, kind, "write", node=by)
    return builder.build()


@pytest.mark.parametrize(
    ("answers", "expected"),
    [
        ([("n1", Kind.OK, "n1"), ("n2", Kind.OK, "n2")], "upheld"),
        ([("n1", Kind.OK, "n1"), ("n2", Kind.OK, "n1")], "taken-elsewhere"),
        ([("n1", Kind.OK, "n1"), ("n2", Kind.FAIL, "n2")], "refused"),
        ([("n1", Kind.OK, "n1"), ("n2", Kind.INFO, None)], "upheld"),
        ([("n2", Kind.INFO, None)], "undecided"),
    ],
    ids=["each takes its own", "another takes it", "refused", "nobody answers", "nobody ever answers"],
)
def test_who_is_asked_to_write_takes_the_write(answers: list[tuple[str, Kind, str | None]], expected: str) -> None:
    verdict = HandledLocally(actions=("write",)).check(asked(*answers))
    found = verdict.anomaly.kind if isinstance(verdict, Refuted) else type(verdict).__name__.lower()
    assert found == expected
