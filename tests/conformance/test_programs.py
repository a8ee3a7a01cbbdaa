"""`upheld conform SUITE --bin COMMAND`: verdicts, saved runs, and the errors of a program."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from upheld.claims.conformance.catalog import all_suites, suite_named
from upheld.claims.conformance.loading import program_origin, suite_module
from upheld.harness.campaigns.determinism import check_program
from upheld.harness.modules import ProgramOrigin, program_of
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation
from upheld.harness.programs.bridge.executable import find_executable
from upheld.harness.programs.bridge.pool import connect, forget_programs
from upheld.harness.simulator.run import Run, run_plan
from upheld.histories.errors import NondeterministicRun, UsageError
from upheld.impl.node import MS, SECOND
from upheld.platforms import shell

HERE = Path(__file__).parent
SUITE = "linearizable-store"
PYTHON = (sys.executable, "-S")

PUT = PlannedOperation(0, 0, "put", "x", 1, "n1")
GET = PlannedOperation(1, 500 * MS, "get", "x", None, "n2")

Command = Callable[..., Any]


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    for file in (*(HERE.parents[1] / "examples" / "hosts" / "python").glob("*.py"), HERE / "faulty_program.py"):
        shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)
    yield tmp_path
    forget_programs()


def faulty(mistake: str) -> str:
    return shell.join([*PYTHON, "faulty_program.py", mistake])


def prepare(mistake: str, *faults: Fault) -> tuple[Plan, Any, str]:
    origin = program_origin(suite_named(SUITE), faulty(mistake))
    system = suite_module(origin).SYSTEM
    return Plan(system=system.name, operations=(PUT, GET), faults=faults, phases=Phases(*[SECOND] * 4)), system, origin


def run(mistake: str, *faults: Fault) -> Run:
    return run_plan(*prepare(mistake, *faults)[:2])


def answering(*lines: str) -> str:
    """Return the command of a program that prints these lines after its first input."""
    Path("fixed.py").write_text(f"input()\nprint(*{lines!r}, sep='\\n', flush=True)\ninput()\n")
    return shell.join([*PYTHON, "fixed.py"])


def greeting(**description: Any) -> str:
    return json.dumps({"seq": 0, "ok": {"protocol": 1, **description}})


# --- one run


@pytest.mark.parametrize(("mistake", "value"), [("none", 1), ("no-sync", None)])
def test_a_crash_keeps_only_synced_writes(mistake: str, value: int | None) -> None:
    history = run(mistake, Fault(fault="crash", at_ns=100 * MS, undo_after_ns=MS, nodes=("n1",))).evidence.history
    assert [each.result for each in history.operations if each.action == "get"] == [value]


def test_the_program_learns_that_a_node_is_gone() -> None:
    plan, system, origin = prepare("none", Fault(fault="crash", at_ns=100 * MS, undo_after_ns=MS, nodes=("n1",)))
    events = []
    for _ in range(2):
        run_plan(plan, system)
        events += [json.loads(event) for event, _ in connect(program_of(origin)).transcript]
    assert [event["free"] for event in events if "free" in event] == [[1], [2, 3, 4], [5]]


@pytest.mark.parametrize(
    ("mistake", "summary"),
    [
        ("panic", "panic: RuntimeError('index out of range') (faulty_program.py:"),
        ("exit", "exit: the program exited with status 3 (faulty_program)"),
    ],
)
def test_a_panic_or_an_exit_crashes_only_its_node(mistake: str, summary: str) -> None:
    plan, system, _ = prepare(mistake)
    result = run_plan(plan, system)
    (finding,) = result.findings
    assert summary in finding
    assert '"message":{"type":"put","msg_id":1,"key":"x","value":1}' in finding
    assert "handling a put" in finding
    assert run_plan(plan, system).findings == result.findings
    assert [note.node for note in result.evidence.trace.of_kind("crash")] == ["n1"]
    assert any(event.process == "retries" for event in result.evidence.history)  # n2 still redirects the get


@pytest.mark.parametrize("mistake", ["unknown-address", "unused-id", "unknown-reply", "incomplete-reply"])
def test_an_error_that_upheld_raises_is_located_in_the_program(mistake: str) -> None:
    assert [error.location for error in run(mistake).errors] == ["faulty_program"]


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("mistake", "problem"),
    [
        pytest.param("hang", "did not answer within 1 s", marks=pytest.mark.slow),
        ("stray-output", "wrote 'debug: put', which is not an answer"),
        ("second-answer", "answer each event once"),
        ("unknown-effect", 'the effect ["flush"]: the effects are'),
        ("untyped-message", '{"term":1}]: the effects are'),
        ("fractional-delay", "DELAY_NS is a non-negative integer"),
        ("mistyped-note", "`key` must be a string"),
    ],
)
def test_a_violation_of_the_protocol_is_a_usage_error(mistake: str, problem: str) -> None:
    with pytest.raises(UsageError) as raised:
        run(mistake)
    first, event, _, logged = str(raised.value).splitlines()
    assert first.startswith(f"`{faulty(mistake)}` (seed 0) ")
    assert problem in first
    assert '"type":"put"' in event
    assert logged == "  handling a put"


@pytest.mark.parametrize(
    ("mistake", "cause"), [("random", "iteration over a hash map"), ("global-state", "the earlier runs of the same")]
)
def test_nondeterminism_is_reported_with_the_first_effect_that_differs(mistake: str, cause: str) -> None:
    with pytest.raises(NondeterministicRun) as raised:
        check_program(*prepare(mistake))
    assert cause in str(raised.value)
    assert str(raised.value).count('["set_timer","election",') == 2


def test_a_deterministic_program_passes_the_check() -> None:
    plan, system, origin = prepare("exit")
    check_program(plan, system, origin)
    assert run_plan(plan, system).digest == run_plan(plan, system).digest


@pytest.mark.posix("forks")
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_process_starts_its_own_program() -> None:
    plan, system, _ = prepare("global-state")
    if (pid := os.fork()) == 0:
        try:
            run_plan(plan, system)
        finally:
            os._exit(0)
    os.waitpid(pid, 0)
    assert run_plan(plan, system).digest == run("global-state").digest


def test_a_program_that_changes_during_a_test_is_not_started_again() -> None:
    plan, system, _ = prepare("exit")
    Path("faulty_program.py").write_text("edited")
    with pytest.raises(UsageError, match="has changed since the test began"):
        run_plan(plan, system)


# --- the first exchange


@pytest.mark.parametrize("name", [name for name, suite in all_suites().items() if not suite.from_program])
def test_every_suite_of_nodes_takes_a_program(name: str) -> None:
    system = suite_module(program_origin(suite_named(name), answering(greeting()))).SYSTEM
    assert system.name == f"fixed-as-{name}"
    assert system.variant("reference").host is not None


def test_the_program_describes_itself() -> None:
    budget = {"faults": ["crash", "delay"], "crashed_max": "minority"}
    line = greeting(
        settings={"a": 1}, ranges={"b": [2]}, features=["cas"], sizes=[5], budget=budget, ordered_links=True
    )
    system = suite_module(program_origin(suite_named(SUITE), answering(line))).SYSTEM
    variant = system.variant("reference")
    assert (system.name, system.sizes) == (f"fixed-as-{SUITE}", (5,))
    assert (system.budget.faults, system.budget.crashed_max) == ({"crash", "delay"}, "minority")
    assert (variant.settings["a"], "b" in variant.ranges, variant.ordered_links) == (1, True, True)


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        pytest.param('{"src":"n1","dest":"c1","body":{}}', "`upheld maelstrom`", id="Maelstrom node"),
        pytest.param('{"seq":0,"error":"unknown suite"}', "failed at the first event: unknown suite", id="refusal"),
        pytest.param('{"seq":0,"ok":null}', "invalid answer to `hello`", id="no description"),
        pytest.param(greeting(protocol=2), "speaks version 2 of the protocol", id="later version"),
        pytest.param(greeting(size=[3]), "unknown field `size`", id="unknown key"),
        pytest.param(greeting(features=["cass"]), "cass", id="unknown feature"),
        pytest.param(greeting(budget={"faults": ["crush"]}), "crush", id="unknown fault"),
    ],
)
def test_a_wrong_greeting_is_a_usage_error(upheld: Command, line: str, problem: str) -> None:
    result = upheld("conform", SUITE, "--bin", answering(line))
    assert result.status == 2
    assert problem in " ".join(result.err.split())


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (["--bin", "./missing"], "there is no program ./missing"),
        (["--bin", ""], "the command is empty"),
        (["--bin", 'node "a'], "quote it as in a shell"),
        (["--bin", shell.join([*PYTHON, "-c", "exit('no')"])], "exited with status 1"),
        (["--bin", "node", "adapter.js"], "quote a command with arguments"),
        (["adapter.js"], "pass the command that runs it with --bin"),
    ],
)
def test_a_command_that_cannot_run_is_a_usage_error(upheld: Command, arguments: list[str], problem: str) -> None:
    Path("adapter.js").touch()
    result = upheld("conform", SUITE, *arguments)
    assert result.status == 2
    assert problem in " ".join(result.err.split())


def test_an_origin_keeps_any_command() -> None:
    origin = ProgramOrigin("C:\\my project", ("./a b", "it's", "x.py:Name@paxos", ")@raft", ""), "raft")
    assert program_of(str(origin)) == origin


@pytest.mark.posix("has executable files")
@pytest.mark.parametrize(("content", "expected"), [(b"\x7fELF", True), (b"#!/bin/sh", False)])
def test_only_a_binary_is_all_of_its_code(project: Path, content: bytes, *, expected: bool) -> None:
    Path("node").write_bytes(content)
    assert find_executable(ProgramOrigin(str(project), ("./node",), SUITE)).is_self_contained is expected


def test_only_the_simulator_creates_nodes() -> None:
    with pytest.raises(UsageError, match="only the simulator"):
        connect(program_of(prepare("none")[2])).new_handle()


# --- whole commands


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_a_failure_replays_elsewhere_and_notices_a_fix(
    upheld: Command, project: Path, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = upheld("conform", SUITE, "--bin", faulty("no-sync"), "--claim=linearizable", "--faults=crash", "--json")
    assert (result.status, json.loads(result.out)["implementation"]) == (1, faulty("no-sync"))
    assert "values['" in upheld("show", "latest", "--all").out
    Path("test_regression.py").write_text(upheld("replay", "latest", "--as-test").out)
    assert upheld("report", "latest").status in {0, 1}
    assert upheld("replay", "--all").status == 1
    plan = Path(json.loads(result.out)["claims"][0]["plan"]).resolve().relative_to(project.resolve())

    monkeypatch.chdir(tmp_path_factory.mktemp("elsewhere"))
    moved = Path(shutil.copytree(project, "moved")).resolve()
    same = upheld("replay", moved / plan, "--json")
    assert (same.status, json.loads(same.out)["digest"]) == (1, json.loads(same.out)["expected"])
    assert "changed" not in same.err
    regression = {"__file__": str(moved / "test_regression.py")}
    exec((moved / "test_regression.py").read_text(), regression)
    with pytest.raises(AssertionError, match="refuted"):
        regression["test_store_linearizable"](Path("store").resolve())

    for name, message in (("primary.py", "one that they load may have changed"), ("faulty_program.py", "has changed")):
        (moved / name).write_text((moved / name).read_text().replace('["sync"]]', '["sync"], ["sync"]]') + "\n")
        fixed = upheld("replay", moved / plan, "--exact")
        assert fixed.status == 0
        assert message in " ".join(fixed.err.split())


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_a_failure_that_needs_earlier_runs_is_not_a_refutation(upheld: Command) -> None:
    result = upheld("conform", SUITE, "--bin", faulty("late-failure"), "--claim=no_exceptions", "--faults=delay")
    assert result.status == 2
    assert "depends on the earlier runs of the same process" in " ".join(result.err.split())


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
@pytest.mark.parametrize(
    ("options", "status"),
    [
        pytest.param(["--claim=no_exceptions"], 0, id="its own workload does not panic"),
        pytest.param(["--claim=no_exceptions", "--claim=gives_up_availability"], 1, id="with the other workload"),
        pytest.param(["--claim=gives_up_availability"], 3, id="not selected"),
        pytest.param(["--claim=gives_up_availability", "--skip=no_exceptions"], 0, id="skipped"),
    ],
)
def test_a_panic_in_another_workload_is_no_pass(upheld: Command, options: list[str], status: int) -> None:
    result = upheld("conform", SUITE, "--bin", faulty("panic-after-idling"), "--faults=partition", "--runs=2", *options)
    assert result.status == status
    assert ("--accept exceptions" in " ".join(result.out.split())) == (status == 3)
    if status == 1:
        assert "the session has expired" in result.out
        assert upheld("replay", "latest").status == 1


@pytest.mark.slow
def test_a_violation_of_the_protocol_can_be_replayed(upheld: Command) -> None:
    result = upheld("conform", SUITE, "--bin", faulty("stray-output"))
    *message, command = result.err.splitlines()
    replayed = upheld(*shell.split(command.removeprefix("To repeat the run: upheld ")))
    assert (result.status, replayed.status) == (2, 2)
    assert next(line for line in message if line.startswith("The event: ")) in replayed.err


@pytest.mark.slow
@pytest.mark.determinism
def test_workers_give_the_result_of_one_process(upheld: Command) -> None:
    arguments = [
        "conform",
        SUITE,
        "--bin",
        faulty("none"),
        "--claim=linearizable",
        "--runs=2",
        "--faults=delay",
        "--details",
    ]
    command = [sys.executable, "-m", "upheld", *arguments, "--jobs=2"]
    parallel = subprocess.run(command, capture_output=True, check=True, encoding="utf-8").stdout
    assert parallel.split() == upheld(*arguments).out.split()
    assert "the program's own threads, files and sockets" in parallel


@pytest.mark.slow
@pytest.mark.usefixtures("one_process", "few_replays")
def test_the_fixture_takes_a_command_and_shows_a_panic(conform: Command, project: Path) -> None:
    command = [*PYTHON, str(project / "faulty_program.py"), "panic"]
    result = conform(SUITE, bin=command, claims="no_exceptions", faults="delay", expect="refuted")
    assert (result.verdict, result.is_program) == ("refuted", True)
    for text in ("index out of range", "The event: {", "The program's standard error:", "handling a put"):
        assert any(text in line for line in result.claims[0].story)
