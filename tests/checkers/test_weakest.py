"""The one weaker model that `upheld check` names is violated by the whole history, and its description is true."""

from __future__ import annotations

import json
from random import Random

import pytest
from sampling import until

from upheld import parse
from upheld.checkers import weakest
from upheld.checkers.assess import assess
from upheld.checkers.verdict import Refuted
from upheld.histories.event import Kind
from upheld.histories.history import History, HistoryBuilder

HISTORIES = (10, 600)


def sequential(*operations: str) -> str:
    """Return the lines of operations such as `0 write 1` and `1 read 1`, which do not overlap."""
    lines = []
    for process, action, value in map(str.split, operations):
        argument, result = (value, "") if action == "write" else ("", value)
        lines += [f"{process} invoke {action} {argument}", f"{process} ok {action} {result}"]
    return "\n".join(lines) + "\n"


PADDING = [f"9 {action} {value}" for value in range(100, 700) for action in ("write", "read")]

VIOLATIONS = [
    (("0 write 1", "0 read null"), "read-your-writes: a client did not see its own write"),
    (
        ("0 write 1", "0 write 2", "1 read 2", "1 read 1"),
        "causal consistency: a read missed a write that causally precedes it",
    ),
    (("0 write 1", "1 read 1", "1 read null"), "monotonic reads: a client read an older value after a newer one"),
    (("0 write 1", "0 read 7"), "causality: a read returned a value that no operation wrote"),
    (
        ("0 write 1", "1 write 2", "2 read 1"),
        "safe register semantics: a read that overlaps no write did not return the last write",
    ),
]


@pytest.mark.parametrize("padding", [pytest.param([], id="whole"), pytest.param(PADDING, id="excerpt")])
@pytest.mark.parametrize(("operations", "description"), VIOLATIONS, ids=[text.split(":")[0] for _, text in VIOLATIONS])
@pytest.mark.sampled
def test_it_names_the_weakest_model_in_words(operations, description, padding) -> None:
    assessment = assess(parse(sequential(*padding, *operations)), weakest=True)
    assert assessment.also_violated.description == description


def test_a_distant_pending_write_exempts_a_read_from_safety() -> None:
    history = parse("8 invoke write 0\n" + sequential(*PADDING, "0 write 1", "1 write 2", "2 read 1"))
    assert assess(history, weakest=True).also_violated.consistency == "register.regular"


def stale_reads(seed: int) -> History:
    """Overlapping reads and writes of two keys, in which some reads return an old value or one of a failed write."""
    rng, builder, open_operations = Random(seed), HistoryBuilder(), {}
    written: list[list[int | None]] = [[None], [None]]
    for number in range(80):
        process, key = rng.randrange(4), rng.randrange(2)
        if process in open_operations:
            action, key, value = open_operations.pop(process)
            kind = rng.choice([Kind.OK] * 20 + [Kind.INFO, Kind.FAIL]) if action == "write" else Kind.OK
            builder.add(process, kind, action, key=key, value=value)
        elif rng.random() < 0.5:
            written[key].append(number)
            open_operations[process] = "write", key, number
            builder.add(process, Kind.INVOKE, "write", key=key, value=number)
        else:
            open_operations[process] = "read", key, rng.choice(written[key][-4 if rng.random() < 0.3 else -1 :])
            builder.add(process, Kind.INVOKE, "read", key=key)
    return builder.build()


@pytest.mark.slow
def test_a_model_that_an_excerpt_violates_is_violated_by_the_whole_history(
    monkeypatch: pytest.MonkeyPatch, seeds
) -> None:
    monkeypatch.setattr(weakest, "WHOLE_OPERATIONS_MAX", 10)
    monkeypatch.setattr(weakest, "NEIGHBORS", 2)
    named = set()
    for seed in until(seeds(*HISTORIES), lambda: len(named) >= 2):
        history = stale_reads(seed)
        if (violated := assess(history, weakest=True).also_violated) is not None:
            assert isinstance(assess(history, consistency=violated.consistency).verdict, Refuted), seed
            named.add(violated.consistency)


def test_an_upheld_history_violates_nothing() -> None:
    assert assess(parse(sequential("0 write 1", "1 read 1")), weakest=True).also_violated is None


@pytest.mark.slow
def test_the_frontier_is_shown_only_with_details_and_in_json(upheld, tmp_path) -> None:
    (tmp_path / "run.txt").write_text(sequential("0 write 1", "0 read null"))
    sentence = "It also violates read-your-writes: a client did not see its own write."
    for options in ((), ("--model", "register"), ("--details",)):
        output = upheld("check", "run.txt", *options).out
        assert sentence in output
        assert ("strongest model" in output) == (options == ("--details",))
    output = upheld("check", "run.txt", "--json").out
    (result,) = json.loads(output)["histories"]
    assert result["also_violated"]["consistency"] in result["frontier"]["refuted"]
