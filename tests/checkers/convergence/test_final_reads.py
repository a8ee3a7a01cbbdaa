"""Final reads in recorded files: markers, settling times, faults, coverage, and a comparison with the definition."""

from __future__ import annotations

import json
import random
from itertools import pairwise, permutations
from pathlib import Path
from typing import Any

import pytest

from upheld import read_history
from upheld.checkers.assess import assess
from upheld.checkers.convergence.decision import decide
from upheld.checkers.convergence.faults import Faults
from upheld.checkers.convergence.final_reads import FinalReads, mark_settled_reads
from upheld.checkers.coverage import with_coverage
from upheld.checkers.invariants import FinalSums, Set, SetFull
from upheld.checkers.maelstrom import check_delivery
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, verdict_name
from upheld.histories.event import MISSING, Event, Kind
from upheld.histories.history import History
from upheld.histories.values import Map, freeze

SECOND = 10**9
VISIBILITY = "eventual.visibility"
FINAL = {"final?": True}


def operation(process: int, action: str, value: Any, outcome: str = "ok", **fields: Any) -> list[dict[str, Any]]:
    """The two events of an operation. `value` is the result of a read, and otherwise the argument."""
    is_read = "read" in action.lower()
    common = {"process": process, "action": action, **fields}
    return [
        {**common, "kind": Kind.INVOKE, "value": None if is_read else value},
        {**common, "kind": Kind(outcome), "value": value if is_read and outcome == "ok" else MISSING},
    ]


def add(value: Any, outcome: str = "ok", process: int = 0, **fields: Any) -> list[dict[str, Any]]:
    return operation(process, "add", value, outcome, **fields)


def read(process: int, value: Any, outcome: str = "ok", **fields: Any) -> list[dict[str, Any]]:
    return operation(process, "read", value, outcome, **fields)


def final(process: int, value: Any, outcome: str = "ok", **fields: Any) -> list[dict[str, Any]]:
    return read(process, value, outcome, extra=Map(FINAL), **fields)


def nemesis(*actions: str, **fields: Any) -> list[dict[str, Any]]:
    return [{"process": "nemesis", "kind": Kind.INFO, "action": action, **fields} for action in actions]


def build(*parts: list[dict[str, Any]]) -> History:
    events = (each for part in parts for each in part)
    return History.of_events(
        Event(**each | ({"value": freeze(each["value"])} if isinstance(each.get("value"), list) else {}))
        for each in events
    )


def check(history: History, consistency: str | None = None, **options: Any) -> Verdict:
    return assess(history, consistency=consistency, **options).verdict


def treatments(verdict: Verdict) -> dict[str, str]:
    return {entry.name: entry.treatment for entry in verdict.coverage}


# --- markers


@pytest.mark.parametrize(
    ("extra", "is_final"),
    [
        ({"final?": True}, True),
        ({"final": True}, True),
        ({"Final": "TRUE"}, True),
        ({"is_final": 1}, True),
        ({"phase": "final"}, True),
        ({"request": Map({"final": True})}, True),
        ({"final": False}, False),
        ({"final": "false"}, False),
        ({"final": None}, False),
        ({"phase": 1}, False),
        ({"finalizer": True}, False),
    ],
    ids=str,
)
@pytest.mark.parametrize("event", [0, 1], ids=["invocation", "completion"])
def test_a_field_marks_a_read(extra: dict[str, Any], event: int, *, is_final: bool) -> None:
    events = read(1, [])
    events[event]["extra"] = Map(extra)
    history = build(events)
    assert (history.operations[0] in FinalReads(history)) is is_final


@pytest.mark.parametrize("action", ["final-read", "final_read", "finalRead", "read-final"])
def test_an_action_marks_a_read(action: str) -> None:
    history = build(add(1), read(1, []), operation(1, action, []), operation(2, action, [1]))
    for verdict in (Set().check(history), decide(history, [VISIBILITY])[VISIBILITY]):
        assert isinstance(verdict, Refuted)
        assert verdict.evidence["final_reads"] == 2


@pytest.mark.parametrize("consistency", [None, VISIBILITY, "eventual"])
@pytest.mark.parametrize("stale", [None, *range(5)])
@pytest.mark.sampled
def test_every_final_read_counts(consistency: str | None, stale: int | None) -> None:
    verdict = check(build(add(0), *(final(at, [] if at == stale else [0]) for at in range(5))), consistency)
    assert isinstance(verdict, Upheld if stale is None else Refuted)
    assert treatments(verdict)["final?"] == "checked"
    if isinstance(verdict, Refuted):
        assert verdict.evidence["extent"] == "1 of 1 acknowledged write is lost; 1 of 5 final reads is incomplete."
        assert verdict.anomaly.history is not None
        assert isinstance(check(verdict.anomaly.history, consistency), Refuted)


@pytest.mark.parametrize("consistency", [None, VISIBILITY])
@pytest.mark.parametrize("stale", range(3))
def test_unmarked_reads_that_disagree_are_undecided_in_any_order(consistency: str | None, stale: int) -> None:
    verdict = check(build(add(0), *(read(at, [] if at == stale else [0]) for at in range(3))), consistency)
    assert isinstance(verdict, Undecided)
    assert '"final": true' in verdict.reason
    assert "--settle" in verdict.reason


def test_markers_are_read_from_files(tmp_path: Path) -> None:
    lines = [("invoke", "add", 7, 0), ("ok", "add", 7, 0), ("invoke", "read", None, 1), ("ok", "read", [], 1)]
    lines += [("invoke", "read", None, 2), ("ok", "read", [7], 2)]
    rows = [{"type": kind, "f": f, "value": value, "process": at, "final": f == "read"} for kind, f, value, at in lines]
    (tmp_path / "run.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    edn = "{{:type :{type}, :f :{f}, :value {value}, :process {process}, :final? {final}}}\n"
    (tmp_path / "run.edn").write_text("".join(edn.format(**row) for row in rows).lower().replace("none", "nil"))
    for name in ("run.jsonl", "run.edn"):
        assert isinstance(check(read_history(tmp_path / name), "eventual"), Refuted)


# --- what the final reads must show

X, Y = {"key": "x"}, {"key": "y"}
N1, N2 = {"node": "n1"}, {"node": "n2"}

CASES = {
    "a stale read before the final ones": ((add(1), read(1, []), final(1, [1]), final(2, [1])), "undecided", "upheld"),
    "new processes make the final reads": ((add(1), read(1, []), final(8, [1]), final(9, [1])), "undecided", "upheld"),
    "a stale reader makes no final read": (
        (add(1), read(1, []), final(0, [1]), final(2, [1])),
        "undecided",
        "undecided",
    ),
    "a stale node has no final read": ((add(1), read(1, [], **N2), final(2, [1], **N1)), "undecided", "undecided"),
    "a single node": ((add(1), final(1, [1])), "upheld", "upheld"),
    "a loss under the second key": (
        (add(1, **X), add(1, **Y), final(1, [1], **X), final(1, [], **Y), final(2, [1], **Y)),
        "refuted",
        "refuted",
    ),
    "an indeterminate add is absent": ((add(1), add(2, "info", 5), final(1, [1]), final(2, [1])), "upheld", "upheld"),
    "an indeterminate add is half present": (
        (add(1), add(2, "info", 5), final(1, [1]), final(2, [1, 2])),
        "upheld",
        "refuted",
    ),
    "an indeterminate add was seen and is gone": (
        (add(2, "info", 5), read(1, [2]), add(1), final(2, [1]), final(1, [1, 2])),
        "refuted",
        "refuted",
    ),
    "an add between the final reads": ((add(1), final(1, [1]), add(2), final(2, [1, 2])), "upheld", "upheld"),
    "a second round of final reads": ((add(1), final(1, [1]), add(2), final(1, [1])), "refuted", "refuted"),
    "a failed final read is repeated": ((add(1), final(1, None, "fail"), final(1, [1])), "upheld", "upheld"),
    "a failed final read hides no loss": ((add(1), final(1, None, "info"), final(2, [])), "refuted", "refuted"),
    "no final read succeeds": ((add(1), read(2, [1]), final(1, None, "info")), "undecided", "undecided"),
}


@pytest.mark.sampled
@pytest.mark.parametrize(("parts", "default", "eventual"), CASES.values(), ids=CASES)
def test_sets(parts: tuple[Any, ...], default: str, eventual: str) -> None:
    history = build(*parts)
    assert (verdict_name(check(history)), verdict_name(check(history, VISIBILITY))) == (default, eventual)


def write(value: int) -> list[dict[str, Any]]:
    return operation(0, "write", value)


OTHERS = {
    "registers agree": ((write(1), write(2), read(1, None), final(1, 2), final(2, 2)), "upheld"),
    "one register differs": ((write(1), write(2), final(1, 2), final(2, 1), final(3, 2)), "refuted"),
    "a register is empty": ((write(1), final(1, None), final(2, None)), "refuted"),
    "a write between the final reads": ((write(1), final(1, 1), write(2), final(2, 2)), "upheld"),
    "counters agree": ((add(2), add(3), read(1, 0), final(1, 5), final(2, 5)), "upheld"),
    "one counter is low": ((add(2), add(3), final(1, 5), final(2, 2), final(3, 5)), "refuted"),
    "a counter is low and another is silent": ((add(2), final(1, None, "info"), final(2, 0)), "refuted"),
    "counters differ in an indeterminate add": ((add(2), add(3, "info", 5), final(1, 5), final(2, 2)), "refuted"),
    "counters without final reads": ((add(2), read(1, 0)), "undecided"),
    "a remove does not arrive": ((add(1), operation(0, "remove", 1), final(1, []), final(2, [1])), "refuted"),
    "an indeterminate remove": ((add(1), operation(5, "remove", 1, "info"), final(1, []), final(2, [])), "upheld"),
}


@pytest.mark.parametrize(("parts", "expected"), OTHERS.values(), ids=OTHERS)
def test_registers_counters_and_removes(parts: tuple[Any, ...], expected: str) -> None:
    assert verdict_name(check(build(*parts), VISIBILITY)) == expected


@pytest.mark.parametrize("seed", range(10))
def test_a_counter_may_end_with_any_subset_of_the_indeterminate_additions(seed: int) -> None:
    rng = random.Random(seed)
    adds = [(rng.randint(-5, 5), rng.choice(("ok", "info", "info", "fail"))) for _ in range(5)]
    sums = {sum(amount for amount, outcome in adds if outcome == "ok")}
    for amount, outcome in adds:
        sums |= {each + amount for each in sums if outcome == "info"}
    before = [add(amount, outcome, process) for process, (amount, outcome) in enumerate(adds)]
    for value in range(min(sums) - 1, max(sums) + 2):
        verdict = decide(build(*before, final(8, value), final(9, value)), [VISIBILITY])[VISIBILITY]
        is_vacuous = value == 0 and all(outcome != "ok" for _, outcome in adds)
        assert isinstance(verdict, Undecided if is_vacuous else Upheld if value in sums else Refuted)


def test_final_sums_take_marked_reads() -> None:
    assert isinstance(FinalSums().check(build(add(2), final(1, 0), final(2, 2))), Refuted)


@pytest.mark.parametrize("stale", range(3))
def test_a_maelstrom_run_is_refuted_by_any_final_read(stale: int) -> None:
    phases = [{"process": "phases", "kind": Kind.INFO, "action": name} for name in ("heal", "quiet", "final")]
    reads = (read(at, [] if at == stale else [0], node=f"n{at}") for at in range(3))
    assert isinstance(check_delivery("add", build(add(0), phases, *reads, read(3, None, "info"))), Refuted)


# --- coverage


@pytest.mark.parametrize(
    ("parts", "name", "eventual"),
    [
        pytest.param((add(1, **X), add(1, **Y), final(1, [1], **X)), "unread-keys", "unchecked", id="key"),
        pytest.param((add(1, **N2), final(1, [1], **N1)), "unread-nodes", "unchecked", id="node"),
        pytest.param((add(1), final(1, [1]), final(2, None, "info")), "unread-nodes", "unchecked", id="timeout"),
        pytest.param((add(1), final(1, [1]), add(2)), "unread-writes", "ignored", id="later write"),
    ],
)
def test_what_the_final_reads_do_not_cover_is_named(parts: tuple[Any, ...], name: str, eventual: str) -> None:
    history = build(*parts)
    default, verdict = check(history), check(history, VISIBILITY)
    assert (verdict_name(default), treatments(default)[name]) == ("upheld", "ignored")
    assert treatments(verdict)[name] == eventual
    assert isinstance(verdict, Undecided if eventual == "unchecked" else Upheld)
    assert isinstance(check(history, VISIBILITY, accept=[name]), Upheld)


# --- faults


@pytest.mark.parametrize(
    ("actions", "unhealed"),
    [
        ("start", "start"),
        ("start start stop stop", None),
        ("start-partition stop-partition", None),
        ("start-partition kill stop-partition", "kill"),
        ("kill start-partition start", "start-partition"),
        ("kill start pause resume", None),
        ("kill-pd start-pd", None),
        ("stop-node start-node", None),
        ("start-node stop-node", "stop-node"),
        ("partition-start partition-stop", None),
        ("partition pause heal", None),
        ("isolate heal-network", None),
        ("start-packet stop-partition", "start-packet"),
        ("crash undo-crash", None),
        ("crash restart", None),
        ("bump-clock check-clock-offsets", None),
    ],
)
def test_faults_are_paired_by_name(actions: str, unhealed: str | None) -> None:
    fault = Faults(build(nemesis(*actions.split()), add(1))).unhealed
    assert (fault and fault.action) == unhealed


@pytest.mark.parametrize("consistency", [None, VISIBILITY])
def test_final_reads_during_a_partition_refute_only_if_that_is_accepted(consistency: str | None) -> None:
    history = build(nemesis("start-partition"), add(1), final(1, []), final(2, [1]), nemesis("stop-partition"))
    verdict = check(history, consistency)
    assert isinstance(verdict, Undecided)
    assert "--accept start-partition" in verdict.reason
    assert isinstance(check(history, consistency, accept=["start-partition"]), Refuted)
    assert isinstance(check(build(nemesis("start-partition"), add(1), final(1, [1])), consistency), Upheld)


def test_the_single_read_of_the_classic_set_test_refutes_whatever_the_faults() -> None:
    assert isinstance(check(build(nemesis("start"), add(1), read(1, []))), Refuted)


# --- settling


def at(seconds: int) -> dict[str, int]:
    return {"time": seconds * SECOND}


ADDED = add(1, **at(1))
READS = (read(1, [], **at(10)), read(2, [1], **at(10)))
SETTLING = {
    "long enough": ((ADDED, *READS), 9, "refuted"),
    "too early": ((ADDED, *READS), 10, "no read began 10 s or more after"),
    "a single read that is too early": ((ADDED, READS[0]), 10, "no read began"),
    "a late heal": ((nemesis("start", **at(0)), ADDED, nemesis("stop", **at(8)), *READS), 5, "no read began"),
    "an early heal": ((nemesis("start", **at(0)), ADDED, nemesis("stop", **at(2)), *READS), 5, "refuted"),
    "no heal": ((nemesis("kill", **at(0)), ADDED, *READS), 1, "the fault kill on line 1 was never healed"),
    "a fault after the reads": ((ADDED, *READS, nemesis("kill", **at(11))), 5, "refuted"),
    "a late indeterminate write": ((ADDED, add(2, "info", 5, **at(8)), *READS), 5, "no read began"),
    "a late failed write": ((ADDED, add(2, "fail", 5, **at(8)), *READS), 5, "refuted"),
    "a stale read that is too early": ((ADDED, read(1, [], **at(2)), read(1, [1], **at(10))), 5, "upheld"),
    "no times": ((add(1), read(1, []), read(2, [1])), 1, "without timestamps"),
    "no times and no wait": ((add(1), read(1, []), read(2, [1])), 0, "refuted"),
}


@pytest.mark.parametrize(("parts", "seconds", "expected"), SETTLING.values(), ids=SETTLING)
@pytest.mark.parametrize("consistency", [None, VISIBILITY])
@pytest.mark.sampled
def test_settling(consistency: str | None, parts: tuple[Any, ...], seconds: int, expected: str) -> None:
    verdict = check(build(*parts), consistency, settle_ns=seconds * SECOND)
    assert expected in (verdict.reason if isinstance(verdict, Undecided) else verdict_name(verdict))


def test_a_mapped_action_is_a_read() -> None:
    history = mark_settled_reads(build(add(1), operation(1, "dump", None)), 0, actions={"dump": "read"})
    assert [each in FinalReads(history) for each in history.operations] == [False, True]


# --- the definition


@pytest.mark.parametrize("seed", range(40))
@pytest.mark.sampled
def test_verdicts_follow_the_definition_in_every_order_of_the_final_reads(seed: int) -> None:
    """Each replica reads each key at the end: all acknowledged elements must be there, and all replicas must agree."""
    rng = random.Random(seed)
    adds = [(rng.choice("xy"), value, rng.choice(("ok", "ok", "ok", "info", "fail"))) for value in range(6)]
    adds += [("x", 6, "ok"), ("y", 7, "ok")]
    required = {key: {value for each, value, outcome in adds if each == key and outcome == "ok"} for key in "xy"}
    possible = {key: [value for each, value, outcome in adds if each == key and outcome != "fail"] for key in "xy"}
    results = [{key: [value for value in possible[key] if rng.random() > 0.06] for key in "xy"} for _ in range(3)]
    lost = {value for result in results for key in "xy" for value in required[key].difference(result[key])}
    diverges = any(result != results[0] for result in results)
    before = [add(value, outcome, 10 + value, key=key) for key, value, outcome in adds]
    before.insert(rng.randrange(len(before)), read(0, [], key="x"))
    for order in permutations(range(3)):
        finals = []
        for key in "xy":
            reads = [final(replica, results[replica][key], key=key) for replica in order]
            finals += zip(*reads, strict=True) if seed % 2 else reads  # concurrent or sequential
        history = build(*before, *map(list, finals))
        vanishes = any({*results[a][key]} - {*results[b][key]} for a, b in pairwise(order) for key in "xy")
        for verdict in (Set().check(history), SetFull().check(history)):
            assert verdict_name(verdict) == ("refuted" if lost or (vanishes and not seed % 2) else "upheld")
            assert verdict.evidence.get("lost", 0) == len(lost) or not lost
        verdict = decide(history, [VISIBILITY])[VISIBILITY]
        verdict = with_coverage(verdict, verdict.coverage)
        assert verdict_name(verdict) == ("refuted" if lost or diverges else "upheld")
        assert verdict.evidence.get("lost", 0) == len(lost)
        if isinstance(verdict, Upheld):
            verdict.witness.recheck(history)
