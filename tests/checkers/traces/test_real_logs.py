"""`upheld spec trace` on logs as programs write them, and with mappings as people write them."""

from __future__ import annotations

import gzip
import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import Enum
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.limits import search_limits
from upheld.checkers.traces.check import check
from upheld.checkers.traces.fields import agrees
from upheld.checkers.traces.runs import check_logs
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, verdict_name
from upheld.cli.spec.trace import mappings
from upheld.cli.specifications import load_mapping
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.specs.maps import MAPPING_MODULES
from upheld.specs.protocols import Immutable, action, invariant, step

Events = Iterable[Any]


class Total:
    amounts = (1, 2)

    def initial(self) -> int:
        return 0

    @action("amounts")
    def add(self, total: int, amount: int) -> int:
        return total + amount

    @action()
    def reset(self, total: int) -> int | None:
        return 0 if total else None

    @invariant
    def is_small(self, total: int) -> Any:
        return total < 100


def mapping(**members: Any) -> Any:
    """Return a mapping in which each event adds 1 and shows the `total`, with some members replaced."""
    usual = {
        "protocol": Total(),
        "steps": lambda _event, _state: [step("add", 1)],
        "expected_fields": lambda _event, state: {"total": state},
    }
    instance = type("Totals", (), {})()
    vars(instance).update(usual | members)
    return instance


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def checked(trace_mapping: Any, *logs: Events, **options: Any) -> Verdict:
    """Check logs `a`, `b` and so on, in which None is a blank line."""
    paths = list("abc"[: len(logs)])
    for path, log in zip(paths, logs, strict=True):
        Path(path).write_text("".join(f"{'' if event is None else json.dumps(event)}\n" for event in log))
    return check(trace_mapping, paths, **options)


def totals(*values: Any) -> list[Any]:
    return [None if value is None else {"total": value} for value in values]


# --- places


def filtered(events: Events) -> Events:
    return (event for event in events if "total" in event)


def rebuilt(events: Events) -> Events:
    return ({"total": event["total"]} for event in filtered(events))


def delayed(events: Events) -> Iterator[Any]:
    held: list[Any] = []
    for event in rebuilt(events):
        yield from held
        held = [event]
    yield from held


def merged(events: Events) -> Iterator[Any]:
    begun: dict[str, Any] = {}
    for event in events:
        if "total" in event:
            yield {**begun, **event}
        begun = event


def merged_anew(events: Events) -> Iterator[Any]:
    begun = None
    for event in events:
        if "total" in event:
            yield {"total": event["total"], "begun": begun}
        begun = event.get("begins")


def changed_in_place(events: Events) -> Events:
    kept = list(filtered(events))
    for event in kept:
        event["total"] = int(event.pop("text"))
    return kept


def paired_log(values: Iterable[int]) -> list[Any]:
    """Return three lines for each value: a blank one, a beginning and the value."""
    lines = ((None, {"begins": at}, {"total": value, "text": str(value), "at": at}) for at, value in enumerate(values))
    return [line for three in lines for line in three]


@pytest.mark.parametrize("needs_whole_log", [False, True])
@pytest.mark.parametrize(
    ("read", "lines"),
    [
        pytest.param(filtered, [9], id="filtered"),
        pytest.param(lambda events: [{**event} for event in filtered(events)], [9], id="copied"),
        pytest.param(rebuilt, [9], id="rebuilt"),
        pytest.param(lambda events: list(rebuilt(events)), [9], id="collected and rebuilt"),
        pytest.param(delayed, [9], id="buffered"),
        pytest.param(merged, [8, 9], id="merged"),
        pytest.param(merged_anew, [8, 9], id="merged into a new event"),
        pytest.param(changed_in_place, [9], id="changed in place"),
    ],
)
def test_a_refutation_names_its_lines(read: Any, lines: list[int], *, needs_whole_log: bool) -> None:
    trace_mapping = mapping(read=read)
    if needs_whole_log:
        trace_mapping.for_events = lambda _: trace_mapping
    verdict = checked(trace_mapping, paired_log([1, 2, 2, 2, 5]))
    assert isinstance(verdict, Refuted)
    assert verdict.evidence["places"] == [{"file": "a", "line": 9, "lines": lines, "is_exact": True}]
    assert verdict.anomaly.explanation[0].startswith(f"Event 3 (a, {'line 9' if lines == [9] else 'lines 8 and 9'})")


@pytest.mark.parametrize(
    ("read", "log", "place"),
    [
        pytest.param(
            lambda events: ({"total": each} for event in events for each in event["totals"]),
            [{"totals": [1, 2]}, None, {"totals": [3, 2, 5]}, {"totals": [2]}],
            "Event 4 (a, line 3)",
            id="split",
        ),
        pytest.param(
            lambda events: sorted(events, key=lambda event: event["total"]),
            totals(2, 4, None, 1),
            "Event 3 (a, line 2)",
            id="sorted",
        ),
        pytest.param(
            lambda events: list(rebuilt(events))[::-1],
            totals(5, 4, None, 2, 1),
            "(a, line 2)",
            id="reversed and rebuilt",
        ),
        pytest.param(
            lambda events, calls=[]: rebuilt(events) if not (calls, calls.append(1))[0][1:] else [],
            totals(1, 3, 4),
            "(a, at or before line 2)",
            id="works only once",
        ),
    ],
)
def test_lines_are_found_after_read_has_rearranged_them(read: Any, log: Events, place: str) -> None:
    assert place in str(checked(mapping(read=read), log))


def test_several_logs_runs_and_mutations_name_their_lines() -> None:
    several = str(checked(mapping(read=rebuilt), totals(None, 1, None, 4), totals(2, None, 5)))
    assert "a, line 4: " in several
    assert "b, line 3: " in several
    log = [{"run": 1, "total": 1}, {"run": 2, "total": 1}, None, {}, {"run": 1, "total": 2}, {"run": 2, "total": 3}]
    runs = checked(mapping(run_of=lambda event: event.get("run"), read=rebuilt), log)
    assert "In run 2:\n    Event 2 (a, line 6)" in str(runs)
    mutated = checked(mapping(read=lambda events: map(dict, events)), [{"total": 1}, None, {}], mutations=2)
    assert mutated.evidence["missed"] == ["event 2 duplicated (a, line 3)"]
    assert "a, line 1: " in str(broken := checked(mapping(steps=lambda *_: [step("add", 100)]), totals(100), []))
    assert "an invariant is violated" in str(broken)


def fail_at_two(event: Any, *_: Any) -> Any:
    return 1 / (event["total"] - 2)


@pytest.mark.parametrize(
    "members",
    [
        {"steps": lambda event, _: fail_at_two(event) and [step("add", 1)]},
        {"expected_fields": lambda event, _: fail_at_two(event) and {}},
        {"read": lambda events: filter(fail_at_two, events)},
        {"read": lambda events: sorted(events, key=fail_at_two)},
        {"for_events": lambda events: list(map(fail_at_two, events))},
        {"run_of": fail_at_two},
        {"time": fail_at_two, "vector_clock": lambda event: [event["total"]]},
        {"vector_clock": lambda event: fail_at_two(event) and [1]},
    ],
    ids=lambda members: next(iter(members)),
)
@pytest.mark.parametrize("others", [[], [[]]], ids=["one log", "two logs"])
def test_an_exception_names_the_line_the_code_and_the_event(members: dict[str, Any], others: list[Events]) -> None:
    with pytest.raises(UsageError, match=r'^a, line 3: .*ZeroDivisionError.*the event is \{"total": 2\}$'):
        checked(mapping(**members), totals(1, None, 2, 3), *others)


def test_an_exception_on_events_in_memory_names_the_event_and_the_step() -> None:
    with pytest.raises(UsageError, match=r"^trace, record 2: .*line \d+.*TypeError.*in the step add\('1'\)"):
        check_logs(mapping(steps=lambda event, _: [step("add", event["by"])]), {"trace": [{"by": 1}, {"by": "1"}]})


# --- slips


def with_invariant(result: Callable[[int], Any]) -> Any:
    return type("Slipped", (Total,), {"is_small": lambda _self, total: result(total)})()


@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"steps": lambda *_: None}, "gave None in place of a step"),
        ({"steps": lambda *_: [None]}, "gave None in place of a step"),
        ({"steps": lambda *_: ["add"]}, "gave 'add' in place of a step"),
        ({"steps": lambda *_: [("add", 1)]}, "gave 'add' in place of a step"),
        ({"steps": lambda *_: [step("ad", 1)]}, "Total has no action 'ad'; did you mean add"),
        ({"steps": lambda *_: [step("is_small")]}, "Total has no action 'is_small'"),
        ({"steps": lambda *_: [step("add")]}, "Total.add takes 1 argument after"),
        ({"steps": lambda *_: [], "unlogged_steps": lambda *_: None}, "gave None in place of a step"),
        ({"expected_fields": lambda *_: None}, "expected_fields returned None"),
        ({"read": lambda _: None}, "read returned None"),
        ({"protocol": with_invariant(lambda _: None)}, "is_small returned None"),
        ({"protocol": with_invariant(lambda total: (total < 0 for _ in "a"))}, "is_small returned a generator"),
        ({"protocol": with_invariant(lambda total: [total < 0])}, "is_small returned a list"),
    ],
)
def test_a_slip_is_an_error(members: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=f"^a[,:].*{message}"):
        checked(mapping(**members), totals(1, 2))


@pytest.mark.parametrize(
    ("members", "reason"),
    [
        ({"expected_fields": lambda _, state: {"sum": state}}, "names sum, but the events have level, total"),
        ({"expected_fields": lambda _, state: {"totl": state, "level": 0}}, "if it is the log's 'total'"),
        ({"expected_fields": lambda *_: {}}, "allowed in every order tried"),
        ({"steps": lambda *_: [[]], "expected_fields": lambda *_: {"level": 0}}, "no event is a step"),
        ({"read": lambda _: []}, "the log has no events"),
        ({"run_of": lambda _: None}, "the log has no run"),
    ],
)
def test_a_log_that_was_not_really_checked_is_undecided(members: dict[str, Any], reason: str) -> None:
    verdict = checked(mapping(**members), [{"total": 1, "level": 0}, {"total": 2, "level": 0}])
    assert isinstance(verdict, Undecided)
    assert reason in verdict.reason


def test_a_log_of_steps_is_upheld_if_its_order_matters() -> None:
    steps = {"add": step("add", 1), "reset": step("reset")}
    trace_mapping = mapping(steps=lambda event, _: [steps[event["did"]]], expected_fields=lambda *_: {})
    assert isinstance(checked(trace_mapping, [{"did": "add"}, {"did": "reset"}]), Upheld)
    assert isinstance(checked(trace_mapping, [{"did": "reset"}], [{"did": "add"}]), Upheld)


@pytest.mark.parametrize("more", [{}, {"run_of": lambda _: 1}], ids=["one run", "run_of"])
def test_the_coverage_lists_what_was_set_aside(more: dict[str, Any]) -> None:
    trace_mapping = mapping(
        read=filtered,
        steps=lambda event, state: [[] if event["total"] == state else step("add", 3)],
        expected_fields=lambda _, state: {"total": state, "Level": 0, "other": 0},
        **more,
    )
    verdict = checked(trace_mapping, [{}, {}, {"total": 3, "level": 0}, {"total": 3}], accept=["Level"])
    assert isinstance(verdict, Upheld)
    assert {entry.name: (entry.treatment, entry.count) for entry in verdict.coverage} == {
        "add": ("interpreted", 0),
        "reset": ("ignored", 0),
        "total": ("checked", 2),
        "Level": ("accepted", 0),
        "other": ("ignored", 0),
        "filtered": ("interpreted", 2),
        "stuttering": ("interpreted", 1),
    }


class Ping(Immutable):
    number: int


class Network(Immutable):
    messages: frozenset[Ping]


class Pings:
    def initial(self) -> Network:
        return Network(frozenset({Ping(1)}))

    @action(Ping)
    def receive(self, state: Network, _ping: Ping) -> Network:
        return state


def test_a_message_must_have_been_sent() -> None:
    trace_mapping = mapping(protocol=Pings(), steps=lambda event, _: [step("receive", Ping(event["ping"]))])
    assert "Event 2 (a, line 2)" in (text := str(checked(trace_mapping, [{"ping": 1}, {"ping": 2}])))
    assert "Ping(2) is not in the state's messages" in text


class Color(Enum):
    RED = 1


@pytest.mark.parametrize(
    ("logged", "expected", "result"),
    [
        ([1, [2]], (1, (2,)), True),
        ([2, 1], (1, 2), False),
        ([1], (1, 2), False),
        ([2, 1], frozenset({1, 2}), True),
        ([1, 1], frozenset({1, 2}), False),
        ([[2, 3], [1]], frozenset({(1,), (2, 3)}), True),
        ([[3, 2]], frozenset({(2, 3)}), False),
        ({"1": [2]}, {1: (2,)}, True),
        ({"1": 2, "3": 4}, {1: 2}, False),
        ({"number": 1}, Ping(1), True),
        ({"number": 2}, Ping(1), False),
        ("RED", Color.RED, True),
        ("ab", ("a", "b"), False),
        ("1", 1, False),
        (None, (), False),
    ],
)
def test_values_are_compared_as_json(logged: Any, expected: Any, *, result: bool) -> None:
    assert agrees(logged, expected) == result


# --- limits


def test_the_search_for_unlogged_steps_has_a_budget() -> None:
    trace_mapping = mapping(unlogged_steps=lambda *_: [step("add", 1), step("add", 2)])
    with search_limits({"unlogged-states": 1, "unlogged-steps": 10_000}):
        wide = mapping(unlogged_steps=lambda *_: [step("add", amount) for amount in range(-1, -500, -1)])
        verdict = checked(wide, totals(1, None, 50))
    assert isinstance(verdict, Undecided)
    assert "raise --limit unlogged-states=N, at event 2 (a, line 3)" in verdict.reason
    assert isinstance(checked(trace_mapping, totals(1, 50)), Undecided)
    with search_limits({"unlogged-steps": 30}):
        assert isinstance(checked(trace_mapping, totals(1, 50)), Upheld)


def test_an_unlogged_step_may_be_needed_many_lines_earlier() -> None:
    trace_mapping = mapping(unlogged_steps=lambda event, _: [step("add", 2)] * ("first" in event))
    verdict = checked(trace_mapping, [{"first": True}, *[{}] * 40, {"total": 46}, {"total": 47}], mutations=3)
    assert isinstance(verdict, Upheld)
    assert verdict.witness[0] == (step("add", 2), step("add", 2), step("add", 1))
    assert verdict.evidence["compared"] == {"total": 2}


def test_a_timeout_is_undecided_and_names_the_line() -> None:
    def steps(event: Any, _state: int) -> Any:
        while event["total"] == 2:
            pass
        return [step("add", 1)]

    reports: list[str] = []
    verdict = checked(mapping(steps=steps), totals(1, None, 2), timeout_s=0.3, on_progress=reports.append)
    assert isinstance(verdict, Undecided)
    assert "at event 2 (a, line 3); raise --timeout" in verdict.reason
    assert reports[-1] == "event 2 (a, line 3)"


# --- vector clocks


@pytest.mark.parametrize(
    ("clocks", "expected"),
    [
        pytest.param([{"x": 1, "y": 1}, {"x": 1}], "upheld", id="objects"),
        pytest.param([[1, 1], [1]], "upheld", id="lists"),
        pytest.param([[["x", 2]], '{"x": 1}'], "upheld", id="pairs and text"),
        pytest.param([[0, 1], [1, 0]], "upheld", id="concurrent"),
        pytest.param([[1, 0], [1, 1]], "refuted", id="in the wrong order"),
        pytest.param([[1, 1], [1, 1]], "refuted", id="equal"),
        pytest.param([None, [1]], "refuted", id="header"),
    ],
)
def test_vector_clocks_order_the_events(clocks: list[Any], expected: str) -> None:
    log = [{"total": total, "packet": {"clock": clock}} for total, clock in zip((2, 1), clocks, strict=True)]
    assert verdict_name(checked(mapping(), log, vector_clock="packet.clock")) == expected


@pytest.mark.parametrize("clock", [None, 3, "x", [-1], [1.5], [True], {"x": "1"}, [["x", 1], ["x", 2]], [[1]]])
def test_a_malformed_clock_is_an_error(clock: Any) -> None:
    with pytest.raises(UsageError, match=r"^a, line 3: .*vector clock"):
        checked(mapping(), [{"vc": [1]}, None, {"vc": clock}], vector_clock="vc")


def test_a_misspelled_clock_field_is_an_error() -> None:
    with pytest.raises(UsageError, match=r"^a, line 1: .*check the name of the field"):
        checked(mapping(), totals(1, 2), vector_clock="vc")


# --- files


@pytest.mark.parametrize(
    ("content", "line"),
    [
        pytest.param(b'\xef\xbb\xbf{"total": 1}\r\n\r\n{"total": 3}', 3, id="Windows"),
        pytest.param('{"total": 1}\n{"total": 3}\n'.encode("utf-16"), 2, id="UTF-16"),
        pytest.param(gzip.compress(b'{"total": 1}\n{"total": 3}\n', mtime=0), 2, id="gzip"),
        pytest.param(b'{"total": 1, "rate": NaN}\n{"total": 3}', 2, id="NaN"),
        pytest.param(b'{"total": 1}\r{"total": 3}\r', 2, id="carriage returns"),
        pytest.param(b'{\n "total": 1\n}\n{\n "total": 3\n}\n', 4, id="indented"),
        pytest.param(b'[\n{"total": 1},\n{"total": 3}\n]\n', 3, id="array"),
        pytest.param(b'[{"total": 1}, {"total": 3}]', 1, id="array on one line"),
        pytest.param(b'{"total": 1}\n# restart\n{"total": 3}\n\0\0', 3, id="comment and padding"),
    ],
)
def test_a_log_is_read_however_it_was_saved(content: bytes, line: int) -> None:
    Path("a").write_bytes(content)
    assert f"Event 2 (a, line {line})" in str(check(mapping(read=rebuilt), ["a"]))


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ('{"total": 1}\n\n{"total": ', "a, line 3: not JSON"),
        ('{"total": 1}\n[1, 2]\n', "a, line 2: expected an object"),
        ('# log\n{"total": 1}\n2024-01-01 started\n', "a, line 3: not JSON"),
        ('\n[\n{"total": 1},\n', "a, line 2: the array is not closed"),
        ('x {"x":1}\n1\nx 2\n2\n', "a, line 3: expected a host"),
    ],
)
def test_a_damaged_log_is_an_error(content: str, message: str) -> None:
    Path("a").write_text(content)
    with pytest.raises(MalformedHistory, match=message):
        check(mapping(), ["a"])


def test_govector_logs_are_read() -> None:
    def read(events: Events) -> Iterator[Mapping[str, Any]]:
        return ({**event, "total": int(event["event"])} for event in events)

    Path("a").write_text('(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\ny {"x":1, "y":1}\n2\nx {"x":1}\n1\n')
    assert isinstance(check(mapping(read=read), ["a"], vector_clock="clock"), Upheld)
    assert "(a, line 3)" in str(check(mapping(read=read), ["a"]))


# --- built-in mappings


def test_built_in_mappings_have_short_names() -> None:
    for name, module in MAPPING_MODULES.items():
        assert load_mapping(name) is load_mapping(module)
    assert mappings("raft") == ["raft-log", "raft-elections"]
    with pytest.raises(UsageError, match="did you mean etcd-raft"):
        load_mapping("etcd-rafts")
