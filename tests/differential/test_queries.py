"""Queries, final reads, and the table of anomalies."""

import json
from random import Random

import pytest
from definitions.predicates import LEVELS, find_upheld

from upheld import MalformedHistory, Refuted, Undecided, Upheld, dependency_graph, native, read_history
from upheld.checkers.assess import assess
from upheld.checkers.isolation.encoding import encode
from upheld.checkers.isolation.phenomena import find_phenomena

INITIAL = {"a": None, "b": None, "c": 5, "d": 5}
CHANGED = {"a": 1, "b": 1, "c": None, "d": 1}
ENGINES = ["pure", *["native"] * (native.core is not None)]
RC, MONOTONIC, MAV, RR, SI, SERIAL = LEVELS


def select(keys, **rows):
    return "select", [*keys], [*rows.items()]


def lock(keys, **rows):
    return "select-for-update", [*keys], [*rows.items()]


def w(key):
    return "w", key, CHANGED[key]


def append(key, value):
    return "append", key, value


def r(key, *elements):
    return "r", key, elements


@pytest.fixture
def history(tmp_path):
    def build(*phases, **header):
        """The transactions of a phase overlap. One may end with its outcome."""
        lines, first = [{"upheld": 1, "initial_by_key": INITIAL, **header}], 0
        for phase in phases:
            ends = []
            for process, each in enumerate(phase, first):
                *steps, outcome = each if isinstance(each[-1], str) else (*each, "ok")
                request = [(name, key, value if name in {"w", "append"} else None) for name, key, value in steps]
                lines.append({"process": process, "type": "invoke", "f": "txn", "value": request})
                ends.append({"process": process, "type": outcome, "f": "txn", "value": steps})
            lines, first = lines + ends, first + len(phase)
        (path := tmp_path / "history.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
        return read_history(path)

    return build


def check(history, level, **options):
    return assess(history, consistency=f"isolation.{level}", **options).verdict


def assert_levels(history, upheld):
    for engine in ENGINES:
        for level in LEVELS:
            verdict = check(history, level, engine=engine)
            if level not in upheld:
                assert isinstance(verdict, Refuted), (level, verdict)
                assert isinstance(check(verdict.anomaly.history, level), Refuted)
                assert not any(isinstance(check(verdict.anomaly.history, each), Refuted) for each in upheld)
            elif isinstance(verdict, Upheld):
                verdict.witness.recheck(history)
            else:
                assert isinstance(verdict, Undecided), (level, verdict)
                assert verdict.is_vacuous


KNOWN = {
    "phantom": ([[select("a"), select("a", a=1)], [w("a")]], {RC, MONOTONIC, MAV, RR}, "PMP"),
    "skew on absent rows": ([[select("ab"), w("a")], [select("ab"), w("b")]], {RC, MONOTONIC, MAV, RR, SI}, "G2"),
    "skew on returned rows": (
        [[select("c", c=5), w("d")], [select("d", d=5), w("c")]],
        {RC, MONOTONIC, MAV, SI},
        "write-skew",
    ),
    "a returned row is deleted": (
        [[select("c", c=5), select("c")], [w("c")]],
        {RC, MONOTONIC, MAV},
        "non-repeatable-read",
    ),
    "a query has no order": ([[select("ab", a=1)], [w("a"), w("b")]], {RC, MONOTONIC, MAV, RR}, "PMP"),
    "two queries have one": ([[select("a", a=1), select("b")], [w("a"), w("b")]], {RC, RR}, "PMP"),
    "a lock sees past the snapshot": ([[lock("a", a=1), select("a")], [w("a")]], {RC, MONOTONIC, RR}, "PMP"),
    "but not behind it": ([[select("a", a=1), lock("a")], [w("a")]], {RC, RR}, "PMP"),
    "an aborted delete shows": ([[select("c")], [w("c"), "fail"]], set(), "G1a"),
    "an own insert is absent": ([[w("a"), select("a")]], set(), "internal-read"),
}


@pytest.mark.sampled
@pytest.mark.parametrize("name", KNOWN)
def test_known_verdicts(history, name):
    transactions, upheld, kind = KNOWN[name]
    assert_levels(history(transactions), upheld)
    assert check(history(transactions), SERIAL).anomaly.kind == kind
    assert isinstance(assess(history(transactions)).verdict, Refuted)


def random_transactions(rng):
    transactions = [[None] * rng.randint(1, 2) for _ in range(rng.randint(2, 3))]
    for key in INITIAL:
        steps = rng.choice(transactions)
        steps.insert(rng.randint(0, len(steps)), w(key))
    for steps in transactions:
        share = rng.choice((0, 0.5))
        for at in [at for at, step in enumerate(steps) if step is None]:
            keys, rows = rng.sample([*INITIAL], rng.randint(1, 3)), {}
            for key in keys:
                is_changed = w(key) in steps[:at] if w(key) in steps and rng.random() < 0.97 else rng.random() < share
                if (value := (CHANGED if is_changed else INITIAL)[key]) is not None:
                    rows[key] = value
            steps[at] = rng.choice([*[select(keys, **rows)] * 3, lock(keys, **rows), ("r", keys[0], rows.get(keys[0]))])
    return transactions


@pytest.mark.slow
def test_against_brute_force(history, seeds):
    for seed in seeds(200):
        transactions = random_transactions(Random(seed))
        assert_levels(history(transactions), find_upheld(transactions, INITIAL))


def test_the_graph_has_predicate_dependencies(history):
    graph = dependency_graph(history(KNOWN["skew on absent rows"][0]))
    assert sorted(graph.edges(data="data_key")) == [(0, 1, "b"), (1, 0, "a")]


@pytest.mark.parametrize("writes", [[w("a"), ("w", "a", None)], [("w", "a", None)], [append("a", 1)]])
def test_a_query_that_does_not_show_its_versions_is_undecided(history, writes):
    assert "written at most once" in check(history([[select("a")], writes]), SERIAL).reason


@pytest.mark.parametrize("rows", [None, [1], [["b", 1]], [["a", 1], ["a", 1]], [["a", None]]])
def test_malformed_rows(history, rows):
    with pytest.raises(MalformedHistory):
        check(history([[("select", ["a"], rows)], [w("a")]]), SERIAL)


@pytest.mark.parametrize(
    ("phases", "final", "kind"),
    [
        ([[[append("x", 1)], [append("x", 2)]]], r("x", 1), "lost-commit"),
        ([[[append("x", 1)], [append("x", 2), "info"]]], r("x", 1), None),
        ([[[append("x", 1)], [append("x", 2), "info"]]], r("x", 2, 1), None),
        ([[[append("x", 1)], [append("x", 2), "fail"]]], r("x", 1, 2), "surviving-abort"),
        ([[[("w", "x", 1)], [("w", "x", 2)]]], ("r", "x", 1), None),
        ([[[("w", "x", 1)]], [[("w", "x", 2)]]], ("r", "x", 1), "lost-commit"),
        ([[[("w", "x", 1), ("w", "x", 2)]]], ("r", "x", 1), "lost-commit"),
        ([[[("w", "x", 1), "info"]], [[("w", "x", 2)]]], ("r", "x", 1), None),
        ([[[w("c")]]], select("c", c=5), "lost-commit"),
        ([[[w("a")]]], select("a"), "lost-commit"),
        ([[[w("c"), "fail"]]], select("c"), "surviving-abort"),
    ],
)
def test_final_reads(history, phases, final, kind):
    verdict = check(history(*phases, [[final]], final_session=sum(map(len, phases))), "read-uncommitted")
    if kind is None:
        assert isinstance(verdict, Upheld)
    else:
        assert verdict.anomaly.kind == check(verdict.anomaly.history, RR).anomaly.kind == kind
        assert not isinstance(check(history(*phases, [[final]]), "read-uncommitted"), Refuted)


@pytest.mark.parametrize(
    ("transactions", "seen"),
    [
        ([[append("x", 1)], [r("x", 1), append("x", 2)], [r("x", 1, 2)]], ""),
        ([[append("x", 1), append("y", 1)], [append("x", 2), append("y", 2)], [r("x", 1, 2), r("y", 2, 1)]], "G0"),
        ([[append("x", 1), "fail"], [r("x", 1)]], "G1a"),
        ([[append("x", 1), append("x", 2)], [r("x", 1)]], "G1b"),
        ([[append("x", 1), r("y", 1)], [append("y", 1), r("x", 1)]], "G1c"),
        ([[append("x", 1), append("y", 1)], [r("x", 1), r("y")]], "OTV G-single G2-item"),
        ([[append("x", 1), append("y", 1)], [r("y"), r("x", 1)]], "G-single G2-item"),
        ([[append("x", 1)], [r("x"), append("x", 2)], [r("x", 1, 2)]], "P4 G-single* G2-item"),
        ([[("r", "x", None), ("w", "x", 1)], [("r", "x", None), ("w", "x", 2)]], "P4 G-single* G2-item"),
        (KNOWN["phantom"][0], "PMP G-single G2"),
        (KNOWN["a lock sees past the snapshot"][0], "PMP* G-single* G2"),
        (KNOWN["skew on absent rows"][0], "G2"),
        (KNOWN["skew on returned rows"][0], "G2-item"),
    ],
)
def test_the_anomalies_that_are_seen(history, transactions, seen):
    found = find_phenomena(encode(history(transactions)))
    assert [name + "*" * (each.status != "seen") for name, each in found.items() if each.operations] == seen.split()


def test_dirty_reads_are_not_tested_without_writes_that_could_cause_them(history):
    found = find_phenomena(encode(history([[append("x", 1)], [r("x", 1)]])))
    assert [found[name].status for name in ("G1a", "G1b", "G1c")] == ["not-tested", "not-tested", "not-seen"]


@pytest.mark.parametrize(
    ("final", "outside"),
    [
        pytest.param([], "nothing", id="no reads"),
        pytest.param([[r("x"), "fail"]], "nothing", id="a failed read"),
        pytest.param([[r("y")]], "nothing", id="another key"),
        pytest.param([[r("x")]], "start", id="an unknown start"),
    ],
)
def test_final_reads_that_check_nothing_are_no_pass(history, final, outside):
    recorded = history([[append("x", 1)]], [[r("x")]], final, final_session=2)
    assert "1 acknowledged write may be lost" in check(recorded, RC, outside=outside).reason
    assert isinstance(check(recorded, RC, outside=outside, accept=["final-reads"]), Upheld)


def test_strict_serializability_needs_no_final_session(history):
    assert isinstance(assess(history([[append("x", 1)]], [[r("x", 1)]], final_session=2)).verdict, Upheld)
