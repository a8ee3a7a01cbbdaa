"""`causal` is causal memory or causal convergence, and `causal.*` is all variants."""

from __future__ import annotations

import json
from pathlib import Path
from random import Random

import pytest
from msgspec.structs import replace

from upheld import Consistent, Header, History, Map, Refuted, SimulatedCluster, Undecided, Upheld, parse
from upheld.checkers.assess import assess
from upheld.checkers.assessment import Question, with_required_consistency
from upheld.checkers.maelstrom import consistency_ids
from upheld.checkers.verdict import verdict_name
from upheld.harness.plan import parse_plan
from upheld.harness.servers.plans import SYSTEM, settings_of

SEQUENTIAL = "0 write x: 1; 1 write x: 2; 1 read x: 1"
ONLY_MEMORY = f"{SEQUENTIAL}; 0 read x: 2"
ONLY_CONVERGENCE = "2 write c: 1; 2 write a: 1; 2 write b: 1; 3 write a: 2; 3 read c: null; 3 read b: 1; 3 read a: 2"


def notation(calls: str) -> str:
    """Return a history in which the calls do not overlap."""
    lines = []
    for call in calls.split("; "):
        process, action, key, value = call.split(" ")
        argument, result = ("", value) if action in {"read", "get", "dequeue"} else (value, "")
        lines += [f"{process} invoke {action} {key} {argument}", f"{process} ok {action} {key} {result}"]
    return "\n".join(lines) + "\n"


def draw_calls(rng: Random) -> str:
    """Return random calls, which may repeat values, after some that violate causal memory in half of the cases."""
    calls = [ONLY_CONVERGENCE] * rng.randrange(2) + ["0 write x: 1", "1 write x: 2"]
    written = [1, 2]
    for _ in range(rng.randint(2, 5)):
        if rng.random() < 0.25:
            written.append(rng.randint(2, 6))
            calls.append(f"{rng.randrange(2)} write x: {written[-1]}")
        calls.append(f"{rng.randrange(2)} read x: {rng.choice(written)}")
    return "; ".join(calls)


@pytest.mark.slow
def test_causal_agrees_with_its_variants() -> None:
    seen = set()
    for seed in range(30):
        history = parse(notation(draw_calls(Random(seed))))
        pair = tuple(map(verdict_name, assess(history, consistency="causal.memory,causal.convergence").verdicts))
        verdict = Consistent("causal").check(history)
        assert verdict_name(verdict) == min(pair, key=["upheld", "undecided", "refuted"].index), seed
        if isinstance(verdict, Refuted):
            assert isinstance(Consistent("causal").check(verdict.anomaly.history), Refuted), seed
        seen.add(pair)
    assert seen >= {(first, second) for first in ("upheld", "refuted") for second in ("upheld", "refuted")}


@pytest.mark.parametrize(
    ("calls", "names", "expected"),
    [
        pytest.param(SEQUENTIAL, "causal", Upheld, id="real time is not required"),
        pytest.param(ONLY_MEMORY, "causal", Upheld, id="only causal memory"),
        pytest.param(ONLY_CONVERGENCE, "causal", Upheld, id="only causal convergence"),
        pytest.param(SEQUENTIAL, "causal.*", Refuted, id="all variants"),
        pytest.param(SEQUENTIAL, "causal,causal.real-time", Refuted, id="a variant is also named"),
        pytest.param(SEQUENTIAL, "causal,eventual", Undecided, id="with convergence"),
        pytest.param(SEQUENTIAL, consistency_ids("Causal"), Upheld, id="maelstrom"),
        pytest.param(f"{ONLY_MEMORY}; {ONLY_CONVERGENCE}", "causal", Refuted, id="two counterexamples"),
        pytest.param("0 add  1; 1 add  2; 0 read  [2]", "causal", Refuted, id="set"),
        pytest.param(
            "0 put x: 1; 1 put x: 2; 2 get x: [1,2]; 1 get x: [1]; 0 get x: [2]", "causal", Refuted, id="siblings"
        ),
        pytest.param('0 put x: 1; 1 put x: 2; 1 read  {"x":1}; 0 read  {"x":2}', "causal", Refuted, id="whole map"),
        pytest.param("0 enqueue q: 1; 0 dequeue q: 2", "causal", Undecided, id="no variant applies"),
    ],
)
def test_verdict(calls: str, names: str, expected: type) -> None:
    assert isinstance(assess(parse(notation(calls)), consistency=names).verdict, expected)


def test_an_unfinished_variant_prevents_a_refutation() -> None:
    assessment = assess(parse(notation(ONLY_MEMORY)), consistency="causal")
    assessment.models.found["causal.memory"] = Undecided("out of steps")
    assert assessment.verdict.reason == "out of steps"


@pytest.mark.slow
def test_the_output_names_the_refuted_variants(upheld) -> None:
    upheld("--version")  # goes to an empty folder
    for name in ("a.txt", "b.txt"):
        Path(name).write_text(notation(ONLY_MEMORY))
    for command in (["check", "a.txt"], ["check", "a.txt", "b.txt"], ["show", "a.txt"]):
        result = upheld(*command, "--consistency", "causal")
        assert result.status == 0
        assert "refuted: causal.convergence, causal.real-time" in " ".join(result.out.split())
    report = json.loads(upheld("check", "a.txt", "--consistency", "causal", "--json").out)
    strict = json.loads(upheld("check", "a.txt", "--consistency", "causal.*", "--json").out)
    causal, *variants = report["histories"][0]["verdicts"]
    assert (report["verdict"], strict["verdict"], causal["implied_by"]) == ("upheld", "refuted", "causal.memory")
    assert variants == [each | {"variant_of": "causal"} for each in strict["histories"][0]["verdicts"]]


@pytest.mark.parametrize(("saved", "expected"), [({}, "causal.*"), ({"causal_revision": 1}, "causal")])
def test_a_run_on_servers_keeps_its_meaning(saved: dict[str, int], expected: str) -> None:
    settings = {"model": "kv", "consistency": "causal", **saved}
    plan = parse_plan(json.dumps({"upheld": 1, "system": SYSTEM, "settings": settings}).encode())
    header = Header(extra=Map({"required_consistency": "causal", **saved}))
    assert settings_of(plan).consistency == with_required_consistency(Question(), header).consistency == expected


@pytest.mark.slow
def test_a_script_and_its_replay_do_not_require_all_variants(upheld, tmp_path: Path) -> None:
    # The largest value wins in this store, even over a later write.
    source = (Path(__file__).parents[2] / "examples/my_kv.py").read_text(encoding="utf-8")
    source = source.replace("self.values[key] = value", "self.values[key] = max(value, self.values.get(key, 0))")
    (tmp_path / "largest.py").write_text(source, encoding="utf-8")
    cluster = SimulatedCluster(str(tmp_path / "largest.py"))
    cluster.call("put", "x", 2, at="n1")
    cluster.call("put", "x", 1, at="n2")
    cluster.call("get", "x", at="n2")
    assert "stronger variants refuted: causal.real-time" in str(cluster.check("causal"))
    path = cluster.save(tmp_path / "runs") / "plan.json"
    assert upheld("replay", str(path)).status == 0
    assert cluster.check("causal")
    assert cluster.check("causal.*").verdict == "refuted"


@pytest.mark.parametrize(("gap_ns", "expected"), [(1_000, "undecided"), (5_000_000_000, "refuted")])
def test_a_refuted_variant_must_survive_a_loggers_delay(gap_ns: int, expected: str) -> None:
    events = [replace(each, time=(each.index + 1) * gap_ns) for each in parse(notation(SEQUENTIAL))]
    history = History.of_events(events, header=Header(logger_time="ts"))
    causal, *_, real_time = assess(history, consistency="causal").to_json()["verdicts"]
    assert (causal["verdict"], real_time["verdict"]) == ("upheld", expected)
