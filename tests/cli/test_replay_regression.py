"""A replay is a regression test: it fails after a harmless edit that leaves the bug in place, and passes after the fix."""

from __future__ import annotations

import dataclasses
import json
import re
import runpy
import shlex
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from upheld.checkers.verdict import verdict_name
from upheld.claims import nearby
from upheld.claims.exhaustive import nearby as schedules
from upheld.claims.groups import CORPUS
from upheld.harness.campaigns.nearby import SearchBudget, slowed, stretched
from upheld.harness.maelstrom import world as maelstrom
from upheld.harness.maelstrom.plans import Setup, draw_original
from upheld.harness.plan import Expectation, Fault, Phases, Plan, Program, read_plan, write_plan
from upheld.harness.world import ReplayOptions
from upheld.histories.errors import UsageError
from upheld.platforms import shell
from upheld.reports.programs import describe_result
from upheld.testing.campaign import MarkerArguments, keywords_of
from upheld.testing.model_based import SpecTest
from upheld.testing.regression import check_plan
from upheld.testing.saved_failures import ReplayAll, SavedFailures

Upheld = Callable[..., Any]
PROGRAMS = Path(__file__).parents[1] / "stored" / "programs"

SYSTEM = """
from upheld import *

class Get(Request, frozen=True):
    key: str

class Put(Request, frozen=True):
    key: str
    value: int

class Result(Reply, frozen=True):
    value: int | None = None

class Node(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.values = {}
        unused = [context.rng.below(2) for _ in range(0)]
        self.is_lazy = context.rng.below(2) == 0

    async def handle(self, sender, message):
        if isinstance(message, Put) and not self.is_lazy:
            self.values[message.key] = message.value
        self.out.send(sender, Result(message.msg_id, self.values.get(message.key) if isinstance(message, Get) else None))

class Client(SequentialClient):
    async def perform(self, call):
        reply = await self.call("n1", Put(0, call.key, call.argument) if call.action == "put" else Get(0, call.key))
        return ("ok", reply.value) if isinstance(reply, Result) else refusal(reply)

SYSTEM = System(
    name="lazy",
    variants={"reference": Variant(nodes=Node, client=Client, workloads={"usual": GetsAndPuts(keys_max=1)}, settings={})},
    budget=Budget(faults=frozenset({"delay"})),
    sizes=(1,),
)
BY = Trials(on_history(Consistent("linearizable")), system="lazy", workload="usual", faults="storm")
CLAIMS = (Claim(id="lazy.linearizable", statement="It is linearizable.", by=BY),)
"""
FIX = ("context.rng.below(2) == 0", "False")
COMMANDS = {"simulator": "run lazy.py --runs 20 -j 1", "exhaustive": "exhaust lazy.py --seed {seed}"}


def edit(old: str, new: str, file: str = "lazy.py") -> None:
    source = Path(file).read_text()
    assert old in source
    Path(file).write_text(source.replace(old, new))
    path = str(Path(file).resolve())
    for name in [name for name, module in list(sys.modules.items()) if getattr(module, "__file__", None) == path]:
        del sys.modules[name]


def hide_failure(upheld: Upheld, run: Path) -> None:
    """Add unused random draws until the saved plan passes."""
    for draws in range(10):
        edit(f"range({draws})", f"range({draws + 1})")
        if upheld("replay", run, "--exact", "--store", "scratch").status == 0:
            return
    raise AssertionError("no edit hides the failure")


def save_failure(upheld: Upheld, world: str = "simulator") -> Path:
    Path("lazy.py").write_text(SYSTEM)
    assert any(upheld(*COMMANDS[world].format(seed=seed).split()).status == 1 for seed in range(10))
    return Path(json.loads(upheld("runs", "--json").out)["runs"][0]["folder"])


@pytest.fixture(autouse=True)
def small_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(nearby, "SIMULATOR_BUDGET", SearchBudget(runs=20, events=2_000))
    monkeypatch.setattr(maelstrom, "PROCESS_BUDGET", SearchBudget(runs=3, events=2_000))


@pytest.mark.slow
@pytest.mark.parametrize("world", COMMANDS)
def test_a_failure_survives_a_harmless_edit_and_passes_after_the_fix(upheld: Upheld, world: str) -> None:
    run = save_failure(upheld, world)
    assert json.loads(upheld("replay", run, "--json").out)["nearby"] is None
    hide_failure(upheld, run)

    result = upheld("replay", run, "--json")
    fields = json.loads(result.out)
    assert (result.status, fields["verdict"], fields["nearby"]["verdict"]) == (1, "refuted", "refuted")
    assert [row["verdict"] for row in fields["claims"]] == ["upheld"]
    found = json.loads(upheld(*shlex.split(fields["nearby"]["replay"])[1:], "--exact", "--json").out)
    assert (found["verdict"], found["digest"]) == ("refuted", found["expected"])
    text = upheld("replay", run).out
    assert "but a nearby one does (found after " in text
    assert "upheld  " not in text

    edit(*FIX)
    result = upheld("replay", run, "--json")
    searched = json.loads(result.out)["nearby"]
    assert (result.status, searched["passed"] > 0, searched["plan"]) == (0, True, None)
    assert searched["is_complete"] == (world == "exhaustive")


@pytest.mark.slow
def test_a_schedule_is_continued_if_only_longer_ones_can_fail(upheld: Upheld, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(schedules, "STATES_MIN", 0)
    run = save_failure(upheld, "exhaustive")
    rounds = "        for _ in range(8):\n            await self.call('n1', Get(0, 'other'))\n"
    edit("        reply = await", f"{rounds}        reply = await")
    assert upheld("replay", run).status == 1
    edit(*FIX)
    fields = json.loads(upheld("replay", run, "--json").out)
    assert (fields["verdict"], fields["nearby"]["is_complete"]) == ("upheld", False)
    text = " ".join(upheld("replay", run).out.split())
    assert ("could not have failed" in text, "undecided" in text) == (True, False), text

    monkeypatch.setattr(schedules, "STATES_MAX", 1)
    fields = json.loads(upheld("replay", run, "--json").out)
    assert fields["verdict"] == "undecided"
    command = shlex.split(fields["nearby"]["reason"].partition(": upheld ")[2])
    assert upheld(*command, "--claim", "linearizable", "--bounds", "messages=80").status == 0


@pytest.mark.slow
def test_a_longer_schedule_has_the_crashes_of_the_saved_one(upheld: Upheld, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(schedules, "STATES_MIN", 0)
    Path("lazy.py").write_text(SYSTEM.replace(*FIX).replace('{"delay"})', '{"crash"}), crashed_max="all"'))
    assert upheld("exhaust", "lazy.py").status == 1
    run = Path("runs/latest").resolve()
    rounds = "        for _ in range(12):\n            await self.call('n1', Get(0, 'other'))\n"
    edit("        reply = await", f"{rounds}        reply = await")
    edit(
        "        if isinstance(message, Put)",
        "        self.out.send('n9', message)\n        if isinstance(message, Put)",
    )
    assert upheld("replay", run).status == 1

    edit("self.values = {}", "self.values = dict(context.stored)")
    store = "self.out.store(message.key, message.value); self.out.sync()"
    edit("] = message.value", f"] = message.value; {store}")
    fixed = upheld("replay", run)
    assert fixed.status == 0, fixed


@pytest.mark.slow
def test_a_moved_file_keeps_its_suite(upheld: Upheld, tmp_path: Path) -> None:
    Path("node.py").write_text("")
    plan = read_plan(CORPUS / "raft-kv" / "refuted" / "reads-cache.plan.json")
    Path("plan.json").write_bytes(write_plan(replace(plan, module="old/node.py:Node@raft")))
    missing = upheld("replay", "plan.json")
    assert (missing.status, "if it has moved, name the new file" in missing.err) == (2, True)
    with pytest.raises(UsageError, match="if it has moved") as error:
        check_plan(Path("plan.json").read_text(), store=tmp_path / "store")
    assert len(error.traceback) == 2
    for name, origin in [("node.py", "node.py:Node@raft"), ("node.py:New", "node.py:New@raft"), ("a@paxos", "a@paxos")]:
        assert f'"module": "{origin}"' in upheld("replay", "plan.json", name, "--as-test").out
    assert "Node" in upheld("replay", "plan.json", "node.py").err


@pytest.mark.slow
def test_a_system_that_no_longer_answers_does_not_pass(upheld: Upheld) -> None:
    run = save_failure(upheld)
    edit("self.out.send(sender, ", "print(end='') and (sender, ")
    result = upheld("replay", run)
    assert (result.status, "none of them could have failed" in result.out) == (3, True), result


@pytest.mark.slow
def test_all_failures_are_replayed_and_none_is_added(upheld: Upheld) -> None:
    def outcomes() -> tuple[int, list[str]]:
        result = upheld("replay", "--all", "--json")
        return result.status, [each["outcome"] for each in json.loads(result.out)["replays"]]

    replay_all = ReplayAll(Path.cwd(), Path("runs"))
    run = save_failure(upheld)
    run = run.rename(run.with_name("replay-protection-lazy.linearizable-0"))  # as a variant may be named
    hide_failure(upheld, run)
    assert outcomes() == outcomes() == (1, ["refuted"])
    assert {each.name for each in run.parent.iterdir()} == {run.name, f"replay-near-{run.name}"}
    with pytest.raises(pytest.fail.Exception, match="1 saved failure in runs: 1 refuted"):
        replay_all()
    edit(*FIX)
    assert outcomes() == (0, ["upheld"])
    replay_all("runs")
    (shutil.copytree(run, run.with_name("damaged")) / "plan.json").write_text("{")
    assert outcomes() == (2, ["error", "upheld"])


def test_nothing_to_replay_is_not_upheld_and_a_mistyped_store_is_an_error(upheld: Upheld) -> None:
    empty, mistyped = upheld("replay", "--all", "--json"), upheld("replay", "--all", "--store", "rnus")
    assert (empty.status, json.loads(empty.out)["verdict"], "nothing was tested" in empty.err) == (0, None, True)
    assert (mistyped.status, "rnus is not a directory" in mistyped.err) == (2, True)
    replay_all = ReplayAll(Path.cwd(), Path("runs"))
    with pytest.raises(pytest.skip.Exception):
        replay_all()
    with pytest.raises(UsageError, match="rnus"):
        replay_all("rnus")


@pytest.mark.slow
def test_a_pass_is_searched_even_if_the_digest_of_the_code_misses_the_change(upheld: Upheld) -> None:
    run = save_failure(upheld)
    plan = read_plan(run / "plan.json")
    hidden = (replace(plan, seed=seed, expect=replace(plan.expect, digest="")) for seed in range(20))
    for each in hidden:
        (run / "plan.json").write_bytes(write_plan(each))
        if upheld("replay", run, "--exact").status == 0:
            break
    assert "but a nearby one does" in upheld("replay", run).out


@pytest.mark.slow
def test_a_nearby_anomaly_of_another_kind_is_not_taken_for_the_same_bug(upheld: Upheld) -> None:
    run = save_failure(upheld)
    hide_failure(upheld, run)
    assert "another bug" not in upheld("replay", run).out
    plan = read_plan(run / "plan.json")
    expect = replace(plan.expect, anomaly={"lazy.linearizable": "other-kind"})
    (run / "plan.json").write_bytes(write_plan(replace(plan, expect=expect)))
    assert "This may be another bug" in upheld("replay", run).out


@pytest.mark.parametrize("arguments", [("--all", "latest"), ("--all", "--as-test")])
def test_either_a_run_or_all_is_named(upheld: Upheld, arguments: tuple[str, ...]) -> None:
    result = upheld("replay", *arguments)
    assert (result.status, "--all" in result.err) == (2, True)


def test_without_a_run_the_latest_one_is_needed(upheld: Upheld) -> None:
    result = upheld("replay")
    assert (result.status, "holds no run 'latest'; name a run" in result.err) == (2, True)


def print_test(upheld: Upheld, tmp_path: Path) -> Callable[[], None]:
    """Write the latest failure as a test in a subfolder, delete the store, and return a function that runs the test."""
    printed = upheld("replay", "latest", "--as-test")
    assert (printed.status, str(tmp_path) in printed.out) == (0, False), printed
    shutil.rmtree("runs")
    file = tmp_path / "tests" / "test_saved.py"
    file.parent.mkdir()
    file.write_text(printed.out, encoding="utf-8")
    (test,) = (each for name, each in runpy.run_path(str(file)).items() if name.startswith("test_"))
    return lambda: test(tmp_path / "-ann's store")


@pytest.mark.slow
@pytest.mark.parametrize("world", COMMANDS)
def test_a_printed_test_fails_until_the_fix(upheld: Upheld, tmp_path: Path, world: str) -> None:
    hidden = shutil.copytree(save_failure(upheld, world), "kept/lazy/run")
    test = print_test(upheld, tmp_path)
    with pytest.raises(AssertionError, match="must return") as failure:
        test()
    show, replay = re.findall(r"upheld ((?:show|replay) [^`\n]+)", str(failure.value))
    assert "must return" in upheld(*shell.split(show)).out
    assert upheld(*shell.split(replay)).status == 1
    hide_failure(upheld, hidden)
    with pytest.raises(AssertionError, match="but a nearby one does"):
        test()
    edit(*FIX)
    test()


def test_the_text_of_a_plan_cannot_add_code_to_a_printed_test(upheld: Upheld) -> None:
    texts = ['"""\nraise SystemExit\n"""', '\\"""', "\\", "", '""', "\r\u2028\0"]
    plan = {"upheld": 1, "system": texts[0], "settings": dict(zip(texts, reversed(texts), strict=True))}
    Path("plan.json").write_text(json.dumps(plan))
    story = {"verdict": "refuted", "anomaly": {"story": texts}}
    Path("verdicts.json").write_text(json.dumps([story]))
    Path("printed.py").write_text(upheld("replay", "plan.json", "--as-test").out, encoding="utf-8")
    assert json.loads(runpy.run_path("printed.py")["PLAN"]) == plan


@pytest.mark.slow
def test_a_behavior_of_a_specification_is_printed_as_a_test(upheld: Upheld, tmp_path: Path) -> None:
    for name in ("bank.py", "driver.py"):
        shutil.copy(PROGRAMS / "documented" / name, ".")
    assert upheld("spec", "test", "bank.py", "--driver", "driver.py:Driver").status == 1
    test = print_test(upheld, tmp_path)
    with pytest.raises(AssertionError, match="sweep"):
        test()
    edit("        self.coins[source] = 0", "        self.coins[source] //= 2 if source == target else 999", "driver.py")
    test()


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_maelstrom_failure_is_searched_nearby(upheld: Upheld, tmp_path: Path) -> None:
    shutil.copy(PROGRAMS / "documented" / "same_ids.py", ".")
    node = f"{shlex.quote(sys.executable)} same_ids.py"
    found = upheld("maelstrom", "-w", "unique-ids", "--bin", node, "--node-count", 1, "--time-limit", 1)
    assert found.status == 1
    hidden = shutil.copytree("runs/latest", "kept/maelstrom/run")
    test = print_test(upheld, tmp_path)
    with pytest.raises(AssertionError, match="unique-ids"):
        test()
    edit('"id": 1', '"id": [message["src"], body["msg_id"]]', "same_ids.py")
    test()
    fields = json.loads(upheld("replay", hidden, "--json").out)
    assert (fields["verdict"], fields["nearby"]["runs"]) == ("upheld", 3)

    edit("import sys", "import random, sys\nprint(draw := random.random(), file=sys.stderr)", "same_ids.py")
    draw = (Path(json.loads(upheld("replay", hidden, "--exact", "--json").out)["plan"]).parent / "n0.log").read_text()
    edit("for line", f"assert draw == {draw.strip()}\nfor line", "same_ids.py")  # it crashes with any other seed
    nearby = json.loads(upheld("replay", hidden, "--json").out)["nearby"]
    assert (nearby["verdict"], nearby["anomaly"]) == ("refuted", "not-started")
    assert upheld("replay", nearby["plan"]).status == 1


BROADCAST = """
import json, sys

seen = []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "broadcast":
        assert False
        seen.append(body["message"])
    if body["type"] == "read":
        reply["messages"] = seen
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"""


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_fixed_crash_of_a_maelstrom_node_passes_without_final_reads(upheld: Upheld) -> None:
    Path("node.py").write_text(BROADCAST)
    node = f"{shlex.quote(sys.executable)} node.py"
    assert upheld("maelstrom", "-w", "broadcast", "--bin", node, "--node-count", 1, "--time-limit", 1).status == 1
    run = shutil.copytree("runs/latest", "kept/maelstrom/run")
    edit("assert False", "pass", "node.py")
    fixed = upheld("replay", run)
    assert fixed.status == 0, fixed


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_refuted_plan_before_shrinking_does_not_pass(upheld: Upheld, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(maelstrom, "PROCESS_BUDGET", SearchBudget(runs=5, events=2_000))
    Path("node.py").write_text(BROADCAST)
    node = f"{shlex.quote(sys.executable)} -S node.py"
    assert upheld("maelstrom", "-w", "broadcast", "--bin", node, "--node-count", 2, "--time-limit", 1).status == 1
    edit("assert False", "pass", "node.py")  # the nodes still do not forward messages
    replayed = upheld("replay", "latest")
    assert (replayed.status, "This may be another bug" in replayed.out) == (1, True), replayed


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_shrunk_plan_that_the_checker_rejects_does_not_pass(upheld: Upheld) -> None:
    Path("node.py").write_text(BROADCAST)
    node = f"{shlex.quote(sys.executable)} -S node.py"
    assert upheld("maelstrom", "-w", "broadcast", "--bin", node, "--node-count", 2, "--time-limit", 1).status == 1
    edit("assert False", "pass", "node.py")  # the nodes still do not forward messages
    saved = read_plan(Path("runs/latest/plan.json"))
    saved = replace(saved, program=replace(saved.program, home="."), expect=replace(saved.expect, setup={}))
    add = replace(saved.operations[0], client=0, at_ns=0, action="broadcast", argument=1, node="n0")
    read = replace(add, client=1, at_ns=3_000_000, action="read", argument=None, node="n1")
    phases = Phases(0, 2_500_000, 2_500_000, 9_000_000)
    checked = maelstrom.MaelstromWorld().run(replace(saved, operations=(add, read), phases=phases))
    assert checked.anomaly

    assert maelstrom.check_nearby_run(checked, saved, None)[1].anomaly.kind == checked.anomaly
    edit('reply["messages"] = seen', 'reply["messages"] = [1]', "node.py")  # as if the element arrived in the end
    assert verdict_name(maelstrom.check_nearby_run(checked, saved, None)[1]) == "upheld"


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
@pytest.mark.parametrize(
    ("change", "options", "evidence"),
    [
        pytest.param("print('AssertionError', file=sys.stderr)", (), "logged AssertionError", id="logged assertion"),
        pytest.param("pass\n    if body['type'] == 'read':\n        continue", (), "final read", id="no final read"),
        pytest.param("if seen: continue", ("--availability", "total"), "100% must", id="unavailable"),
    ],
)
def test_an_objection_near_a_fixed_crash_does_not_pass(
    change: str, options: tuple[str, ...], evidence: str, upheld: Upheld, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(maelstrom, "PROCESS_BUDGET", SearchBudget(runs=5, events=2_000))
    Path("node.py").write_text(BROADCAST)
    usual = ("--bin", f"{shlex.quote(sys.executable)} -S node.py", "--node-count", 1, "--time-limit", 2)
    assert upheld("maelstrom", "-w", "broadcast", *usual, *options).status == 1
    edit("assert False", change, "node.py")
    fields = json.loads(upheld("replay", "latest", "--json").out)
    assert fields["verdict"] == "undecided"
    assert evidence in fields["nearby"]["reason"]
    assert Path(fields["nearby"]["plan"]).exists()


FORGETFUL = """
import json, os, sys, time

seen = [int(each) for each in open("log")] if os.path.exists("log") else []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "broadcast":
        seen.append(body["message"])
    if body["type"] == "read":
        reply["messages"] = seen
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"""


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_shrunk_maelstrom_failure_survives_a_delay(upheld: Upheld, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(maelstrom, "PROCESS_BUDGET", SearchBudget(runs=5, events=2_000))
    Path("node.py").write_text(FORGETFUL)
    options = ("--node-count", 1, "--time-limit", 3, "--rate", 4, "--nemesis", "kill", "--shrink-starts", 100)
    node = f"{shlex.quote(sys.executable)} -S node.py"
    found = json.loads(upheld("maelstrom", "-w", "broadcast", "--bin", node, *options, "--json").out)
    path = Path(found["plan"])
    plan = read_plan(path)
    (unshrunk,) = (read_plan(each) for each in path.parents[1].glob("*/plan.json") if not each.samefile(path))
    assert draw_original(plan) == replace(unshrunk, expect=Expectation())
    assert plan.phases.heal_ns < 20_000_000

    replayed = maelstrom.MaelstromWorld.replay(path, ReplayOptions(store=Path("scratch")))
    stopped = dataclasses.replace(replayed, repeats=None, stop_reason="the time limit was reached")
    assert not any("differs" in note for note in describe_result(stopped)["notes"])

    edit("        seen.append", "        time.sleep(0.02)\n        seen.append", "node.py")
    slower = upheld("replay", path)
    assert slower.status == 1
    assert "but a nearby one does" in slower.out
    assert "proves nothing" not in slower.out
    assert "did not occur" not in slower.out
    older = path.with_name("older.json")
    older.write_bytes(write_plan(replace(plan, expect=replace(plan.expect, setup={}))))
    assert upheld("replay", older, "--trust").status == 1
    older.write_bytes(write_plan(replace(plan, expect=replace(plan.expect, setup={"nodes": 0}))))
    assert upheld("replay", older, "--trust").status == 2

    store = 'with open("log", "a") as log: print(body["message"], file=log)'
    edit("        seen.append", f"        {store}\n        seen.append", "node.py")
    fixed = upheld("replay", path)
    assert fixed.status == 0, fixed
    exact, searched = (json.loads(upheld("replay", path, "--json", *more).out) for more in (["--exact"], []))
    assert (exact["verdict"], searched["verdict"]) == ("undecided", "upheld")
    assert {name for name in exact if exact[name] != searched[name]} - {"timing"} == {"verdict", "nearby"}
    assert read_plan(Path(exact["plan"])).phases == plan.phases


def plan_with_setup(**changes: Any) -> Plan:
    setup = Setup(workload="lin-kv", program=Program(("node",), "kernel"), nemeses=("kill",))
    expect = setup.expectation(0)
    return replace(setup.plan(0), expect=replace(expect, setup=expect.setup | changes))


@pytest.mark.parametrize(
    "changes",
    [{"keys": {"count": 0}}, {"keys": {"steps_max": 0}}, {"clients": -1}, {"limit_ns": 10**400}, {"latency_ns": -1}],
    ids=lambda changes: str(changes)[:24],
)
def test_invalid_saved_options_are_an_error(changes: dict[str, Any]) -> None:
    with pytest.raises(UsageError, match=r"invalid `expect\.setup`"):
        draw_original(plan_with_setup(**changes))


def test_a_slower_copy_has_no_longer_faults_than_the_plan_before_shrinking() -> None:
    shrunk, original = (Plan(system="maelstrom", phases=Phases(*[at_ns] * 4)) for at_ns in (1_000, 10**9))
    assert [each.phases.heal_ns for each in stretched(shrunk, original)] == [50_000_000, 500_000_000]


def test_a_slower_copy_scales_replays_but_not_delays_or_the_recovery() -> None:
    replay = Fault(fault="duplication", mode="replay", at_ns=50, rate=1.0, amount_ns=40)
    delay = Fault(fault="delay", at_ns=0, rate=1.0, amount_ns=7)
    shrunk = Plan(system="lazy", faults=(replay, delay), phases=Phases(100, 110, 120, 130))
    copies = slowed(shrunk, Plan(system="lazy", phases=Phases(*[250] * 4)))
    assert [each.phases for each in copies] == [Phases(200, 210, 220, 230), Phases(250, 260, 270, 280)]
    assert copies[0].faults == (replace(replay, at_ns=100, amount_ns=80), delay)
    assert slowed(shrunk, shrunk) == []


def test_the_plan_before_shrinking_is_checked_like_the_saved_one() -> None:
    plan = replace(plan_with_setup(), settings={"consistency": "sequential"})
    assert draw_original(plan) == replace(plan, expect=Expectation())


@pytest.mark.slow
def test_a_copied_latest_folder_finds_the_code(upheld: Upheld, tmp_path: Path) -> None:
    save_failure(upheld)
    copied = shutil.copytree("runs", tmp_path / "copied")
    if not (copied / "latest").is_dir():
        pytest.skip("`latest` is a link file on this platform")
    for name in (copied / "latest", copied / "latest" / "plan.json"):
        assert upheld("replay", name, "--store", "scratch").status == 1
    assert upheld("replay", "latest", "--store", copied).status == 1


@pytest.mark.slow
def test_a_test_tries_only_its_own_valid_failures_first(upheld: Upheld) -> None:
    def replay(*arguments: str) -> None:
        with shared.control() as control:
            SavedFailures(shared, *arguments).replay(control)

    run, shared = save_failure(upheld), keywords_of(MarkerArguments(), seed=0, store=Path("runs"))
    SavedFailures(shared, "this call").add([run])
    replay("another call")
    hide_failure(upheld, run)
    with pytest.raises(pytest.fail.Exception, match="a saved failure of this test still occurs"):
        replay("this call")
    for old, new in [("self.out.send(sender, ", "print(end='') and (sender, "), ("SYSTEM =", "SYSTEM = =")]:
        edit(old, new)  # the replay is undecided, or the file cannot be imported
        replay("this call")
        assert list(run.glob("failed-test-*"))
        edit(new, old)
    edit("settings={}", "settings={'size': 2}")  # the saved plan has other settings
    replay("this call")
    assert not list(run.glob("failed-test-*"))
    SavedFailures(shared, "this call").add([run])
    (run / "world.json").write_text("{")
    replay("this call")


@pytest.mark.slow
def test_spec_test_tries_a_saved_failure_only_while_the_specification_is_unchanged(tmp_path: Path) -> None:
    for name in ("bank.py", "driver.py"):
        shutil.copy(PROGRAMS / "documented" / name, tmp_path)

    def message() -> str:
        with pytest.raises(pytest.fail.Exception) as failure:
            SpecTest(tmp_path, tmp_path / "runs", 0, None)("bank.py", "driver.py:Driver")
        return str(failure.value)

    assert [message().startswith("a saved failure") for _ in range(2)] == [False, True]
    edit("import", "import ", str(tmp_path / "bank.py"))
    assert message().startswith("expected upheld")


@pytest.mark.slow
def test_the_extended_run_is_saved_if_only_it_is_refuted(upheld: Upheld) -> None:
    result = upheld("replay", CORPUS / "raft-kv" / "refuted" / "no-retransmission.plan.json")
    assert (result.status, "so it was extended" in result.out) == (1, True), result
    again = upheld("replay", "latest")
    assert (again.status, "so it was extended" in again.out) == (1, False), again


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        pytest.param("raft-kv/refuted/reads-cache", id="nearby runs end during a request"),
        pytest.param("cache/refuted/evicts-on-update", id="no nearby run puts the claim at risk"),
        pytest.param("profiles/refuted/whole-record", id="shrinking removed a final read"),
    ],
)
def test_a_failure_passes_without_its_mutant(upheld: Upheld, name: str) -> None:
    plan = read_plan(CORPUS / f"{name}.plan.json")
    Path("fixed.json").write_bytes(write_plan(replace(plan, mutants=())))
    result = upheld("replay", "fixed.json")
    assert result.status == 0, result
