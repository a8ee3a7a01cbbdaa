"""A history that is followed gets the verdict that it gets as a whole, in memory that does not grow."""

from __future__ import annotations

import json
from random import Random

import pytest
from msgspec.structs import replace
from sampling import until

from upheld import Follower, check_linearizability, read_history, write_history
from upheld.checkers.assess import assess
from upheld.checkers.assessment import Question
from upheld.checkers.following import follower as following
from upheld.checkers.following import tail
from upheld.checkers.verdict import verdict_name
from upheld.histories.coverage import CoverageEntry
from upheld.histories.errors import MalformedHistory
from upheld.histories.event import Event, Kind
from upheld.histories.history import History
from upheld.specs.generation import GenerationOptions, generate

HISTORIES = (3, 60)


def lines_of(**order) -> list[bytes]:
    return b"".join(generate(GenerationOptions(**order))).splitlines(keepends=True)


@pytest.mark.sampled
@pytest.mark.parametrize("model", ["cas-register", "kv", "counter", "queue", "stack", "priority-queue", "semaphore"])
def test_it_says_what_is_said_of_the_whole_history_where_somebody_got_the_answer_of_another(
    model, tmp_path, seeds
) -> None:
    for seed in seeds(*HISTORIES):
        lines = lines_of(model=model, operations=200, processes=4, pending=0.02, failing=0.02, seed=seed)
        (tmp_path / "right").write_bytes(b"".join(lines))
        events = list(read_history(tmp_path / "right"))
        answers = [
            each
            for each in events
            if each.kind is Kind.OK and each.action in {"read", "get", "dequeue", "pop", "acquire"}
        ]
        near = Random(seed).randrange(len(answers) // 2, len(answers) - 2)
        events[answers[near].index] = replace(answers[near], value=answers[near + seed % 5 - 2].value)
        with Follower(model, window=40) as follower:
            any(map(follower.add, events))
            assert verdict_name(follower.verdict()) == verdict_name(
                check_linearizability(History.of_events(events), model)
            ), seed


@pytest.mark.parametrize(("model", "format_"), [("kv", "jsonl"), ("queue", "jsonl"), ("cas-register", "edn")])
@pytest.mark.slow
def test_it_keeps_few_operations_however_many_have_passed(model, format_, tmp_path) -> None:
    (tmp_path / "made").write_bytes(b"".join(lines_of(model=model, operations=3_000, keys=2)))
    write_history(read_history(tmp_path / "made"), tmp_path / "long", format=format_)
    with Follower(window=400) as follower:
        assert not any(map(follower.add_lines, (tmp_path / "long").read_bytes().splitlines(keepends=True)))
        verdict = follower.verdict()
        assert (verdict_name(verdict), verdict.operations, verdict.method) == ("upheld", 3_000, "online checking")
        assert follower.operations_in_memory < 200


def test_it_stops_within_a_window_of_the_violation_and_tells_who_wrote_what_was_read() -> None:
    lines = lines_of(model="register", operations=2_000, anomaly="stale-read")
    with Follower(window=100) as follower:
        stopped = next(number for number, line in enumerate(lines) if follower.add_lines(line))
        verdict = follower.verdict()
    assert 0 <= stopped - verdict.evidence["first_impossible_event"] <= 100
    assert verdict.anomaly.explanation[0] == "After write(-2) returned, read() must return -2; it returned -1."


def test_writes_alone_prove_nothing() -> None:
    with Follower("register", window=20) as follower:
        for value in range(100):
            follower.add_lines(f"0 invoke write {value}\n0 ok write\n".encode())
        assert follower.verdict().is_vacuous
        assert follower.operations_in_memory < 40


def test_a_broken_line_is_named_by_its_number_in_the_whole() -> None:
    with Follower(window=50, name="run.jsonl") as follower:
        any(map(follower.add_lines, [*lines_of(model="register", operations=100), b"{oops}\n"]))
        with pytest.raises(MalformedHistory, match=r"run\.jsonl, line 202"):
            follower.verdict()


def operation_lines(action: str, argument, result, **more) -> bytes:
    events = ({"type": "invoke", "value": argument, **more}, {"type": "ok", "value": result})
    return "".join(json.dumps({"process": 0, "f": action, **event}) + "\n" for event in events).encode()


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("model", "add", "look", "argument", "last_result"),
    [("log", "append", "read", 0, 0), ("queue", "enqueue", "peek", None, 0), ("stack", "push", "peek", None, 1_999)],
)
def test_a_growing_state_takes_linear_work(model, add, look, argument, last_result, monkeypatch) -> None:
    copied, checked, step = [], [], tail.outcomes
    monkeypatch.setattr(tail, "outcomes", lambda *arguments: copied.append(len(arguments[1])) or step(*arguments))
    monkeypatch.setattr(
        following, "assess", lambda history, question: checked.append(len(history)) or assess(history, question)
    )
    with Follower(model, window=100) as follower:
        for number in range(2_000):
            follower.add_lines(operation_lines(add, number, number if model == "log" else None))
        follower.add_lines(operation_lines(look, argument, last_result))
        assert verdict_name(follower.verdict()) == "upheld"
        follower.add_lines(operation_lines(look, argument, 7))
        assert verdict_name(follower.verdict()) == "refuted"
    assert max(copied) < 2 * tail.STATE_SIZE_MAX
    assert sum(checked) < 6 * 4_000


def test_coverage_counts_all_operations_after_most_were_discarded(tmp_path) -> None:
    lines = lines_of(model="register", operations=600, pending=0.02, failing=0.05)
    (tmp_path / "whole").write_bytes(b"".join(lines))
    with Follower(window=100) as follower:
        any(map(follower.add_lines, lines))
        verdict = follower.verdict()
    assert verdict.method == "online checking"
    assert verdict.coverage == check_linearizability(read_history(tmp_path / "whole")).coverage


@pytest.mark.parametrize(("accept", "expected"), [((), "undecided"), (("if_match",), "upheld")])
def test_an_unchecked_field_that_arrives_late_prevents_upheld(accept, expected, monkeypatch) -> None:
    def account_for_fields(history: History, **_: bool) -> list[CoverageEntry]:
        count = len(history.columns.extras)
        return [CoverageEntry(kind="field", name="if_match", treatment="unchecked", count=count)] if count else []

    monkeypatch.setattr("upheld.checkers.coverage.account_for_fields", account_for_fields)
    with Follower(question=Question(model="register", accept=accept), window=40) as follower:
        for value in range(200):
            follower.add_lines(operation_lines("write", value, None, **({"if_match": 3} if value % 70 == 69 else {})))
            follower.add_lines(operation_lines("read", None, value))
        verdict = follower.verdict()
    assert verdict_name(verdict) == expected
    assert [entry.count for entry in verdict.coverage if entry.name == "if_match"] == [2]


def set_history(seed: int, *, reports_changes: bool, wrong_at: int | None) -> History:
    """Return overlapping calls on a growing set, each of which takes effect at its invocation or its completion."""
    rng, members, running, events = Random(seed), set(), {}, []

    def apply(action: str, element: int) -> bool | str:
        was_member = element in members
        {"add": members.add, "remove": members.discard, "contains": bool}[action](element)
        if action == "contains":
            return was_member
        return was_member != (action == "add") if reports_changes else "OK"

    for number in range(600):
        if (process := rng.randrange(4)) not in running:
            call = rng.choice(["add", "add", "remove", "contains"]), rng.randrange(2 + number // 8)
            running[process] = call, apply(*call) if rng.random() < 0.5 else None
            events.append(Event(process=process, kind=Kind.INVOKE, action=call[0], value=call[1]))
            continue
        call, result = running.pop(process)
        result = apply(*call) if result is None else result
        if wrong_at is not None and number >= wrong_at and (reports_changes or call[0] == "contains"):
            result, wrong_at = not result, None
        events.append(Event(process=process, kind=Kind.OK, action=call[0], value=result))
    return History.of_events(events)


@pytest.mark.parametrize("reports_changes", [False, True])
@pytest.mark.slow
def test_a_followed_set_gets_the_verdict_of_the_whole_history(reports_changes, seeds) -> None:
    verdicts = set()
    for seed in until(seeds(12, 240), lambda: verdicts >= {"upheld", "refuted"}):
        history = set_history(seed, reports_changes=reports_changes, wrong_at=450 + seed % 100 if seed % 2 else None)
        with Follower("set", window=60) as follower:
            any(map(follower.add, history))
            verdicts.add(verdict := verdict_name(follower.verdict()))
        assert verdict == verdict_name(check_linearizability(history, "set")), seed
    assert verdicts == {"upheld", "refuted"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "expected"),
    [
        pytest.param(("contains", 3, True), "upheld", id="old element is present"),
        pytest.param(("contains", 3, False), "refuted", id="old element is lost"),
        pytest.param(("read", None, [*range(401)]), "refuted", id="first whole read has an extra element"),
        pytest.param(("remove", 0, False), "refuted", id="first reported change is wrong"),
        pytest.param(("add", 3, True), "undecided", id="old element is reported as new"),
    ],
)
def test_a_growing_set_is_followed_without_rereading(last, expected) -> None:
    with Follower("set", window=100) as follower:
        follower.add_lines(operation_lines("add", 1, result=True))
        follower.add_lines(operation_lines("remove", 1, result=True) + operation_lines("contains", 1, result=False))
        for number in range(400):
            follower.add_lines(operation_lines("add", number, result=True))
            follower.add_lines(operation_lines("contains", number // 2, result=True))
        verdict = follower.verdict()
        assert (verdict.method, follower.operations_in_memory < 50) == ("online checking", True)
        assert [each.count for each in verdict.coverage if each.name == "add.result"] == [401]
        follower.add_lines(operation_lines(*last))
        assert verdict_name(follower.verdict()) == expected
