"""A campaign upholds a claim only if no run can hide a failure, and reports errors in the user's code as such."""

from __future__ import annotations

import asyncio
import json
import os
import pickle
import shlex
import sys
import uuid
from collections.abc import Callable
from dataclasses import replace
from importlib import import_module
from math import comb
from pathlib import Path
from types import ModuleType
from typing import Any

import msgspec
import pytest

from upheld import Linearizable, Register, parse
from upheld.checkers.consensus.logs import LogMatching
from upheld.checkers.step_limits import RECHECKED, check_with_recheck, scaled_limit
from upheld.checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, most_severe
from upheld.claims.claim import Claim, Trials
from upheld.claims.failure_rate import failure_rate_bound
from upheld.claims.registry import Registry, load
from upheld.claims.results import ClaimResult
from upheld.claims.verification import run_system, verify
from upheld.harness.campaigns.determinism_jobs import DeterminismChecks
from upheld.harness.campaigns.executors import Inline
from upheld.harness.campaigns.executors.work import SeedRunner
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.results_file import DECODER
from upheld.harness.maelstrom.campaign import _replaces
from upheld.harness.modules import import_origin
from upheld.harness.plan import PlannedOperation
from upheld.harness.system import Budget
from upheld.harness.threads import stress
from upheld.harness.workloads import Usage
from upheld.histories.errors import NondeterministicRun, UpheldError, UsageError
from upheld.histories.evidence import Evidence
from upheld.reports.run_coverage import exception_lines, first_screen_lines

systems = import_origin(str(Path(__file__).with_name("systems.py")))

ORIGIN = "a_users_module"
RUNS = 6
HERE = Path(__file__).name
THREE_ADDS = Usage(lambda _stage, _rng: [PlannedOperation(0, 1 + at, "add", node="n1") for at in range(3)])


class PanicException(BaseException):
    """Like the exception that a panic in a Rust extension becomes."""


def throw(error: BaseException) -> Any:
    raise error


def spin() -> None:
    while True:
        pass


def on_seeds(seeds: set[int], act: Callable[[], Any]) -> Callable[[Evidence], Any]:
    """Return a checker that returns the result of `act` for these seeds, and is upheld for the others."""
    return lambda evidence: act() if evidence.history.header.seed in seeds else Upheld()


def node(add: Callable[[Any], object]) -> type:
    """Return a counter that also calls `add` with its outbox for each request."""
    return type("Node", (systems.Counter,), {"add": lambda _self, out: add(out)})


def client(*completion: object) -> type:
    return type("Client", (systems.CounterClient,), {"on_invoke": lambda _self, _call, out: out.complete(*completion)})


Define = Callable[..., Registry]


@pytest.fixture
def define(monkeypatch: pytest.MonkeyPatch) -> Define:
    """Register a counter with one claim under `ORIGIN`. Further keywords replace fields of its variant."""
    monkeypatch.setattr(DeterminismChecks, "require", lambda *_: None)  # it starts a process

    def define(
        checker: Any = lambda _: Upheld(), *, antecedent: Any = None, budget: Any = None, **fields: Any
    ) -> Registry:
        variant = replace(systems.SYSTEM.variants["reference"], **{"workloads": {"w": THREE_ADDS}, "runs": 2, **fields})
        trials = Trials(checker, system="mine", workload="w", faults="storm" if budget else "calm")
        module = ModuleType(ORIGIN)
        vars(module).update(
            SYSTEM=replace(systems.SYSTEM, name="mine", variants={"reference": variant}, budget=budget or Budget()),
            CLAIMS=(Claim(id="mine.holds", statement="It holds.", by=trials, antecedent=antecedent),),
        )
        monkeypatch.setitem(sys.modules, ORIGIN, module)
        return Registry((load(ORIGIN),))

    return define


def run(registry: Registry, **options: Any) -> ClaimResult:
    return run_system("mine", registry, Options(**{"runs": RUNS, **options})).claims[0]


def counts(row: ClaimResult) -> dict[str, int]:
    return {entry.name: entry.count for entry in row.coverage if entry.kind == "run"}


def swallow_exit() -> Verdict:
    try:
        os._exit(0)
    except BaseException:  # noqa: BLE001  # as careless code does
        return Upheld()


@pytest.mark.parametrize("keeps_going", [False, True])
@pytest.mark.parametrize(
    ("act", "kind", "verdict"),
    [
        pytest.param(lambda: Undecided("who knows"), "undecided", "undecided", id="unknown reason"),
        pytest.param(lambda: Undecided("nothing to check", is_vacuous=True), "vacuous", "upheld", id="vacuous"),
        pytest.param(lambda: os._exit(0), "killed", "undecided", id="exit"),
        pytest.param(lambda: os.abort(), "killed", "undecided", id="abort"),  # noqa: PLW0108  # looked up in the run
        pytest.param(swallow_exit, "killed", "undecided", id="caught exit"),
        pytest.param(lambda: throw(MemoryError()), "killed", "undecided", id="memory"),
    ],
)
@pytest.mark.sampled
def test_only_vacuous_runs_leave_the_count(
    define: Define, act: Callable[[], Any], kind: str, verdict: str, *, keeps_going: bool
) -> None:
    registry = define(on_seeds({2, 4}, act))
    row = run(registry, keeps_going=keeps_going)
    assert (row.verdict, counts(row)) == (verdict, {"conclusive": 4, kind: 2})
    assert bool(row.coverage.unchecked) == (verdict == "undecided")
    if verdict == "undecided":
        assert "--accept-undecided" in row.reason
        assert "--seed 2 --runs 1" in row.reason
    accepted = run(registry, keeps_going=keeps_going, accepts_undecided=True)
    assert accepted.verdict == "upheld"
    assert accepted.failure_rate_below == (failure_rate_bound(0, 4) if kind == "vacuous" else failure_rate_bound(2, 6))
    assert bool(first_screen_lines([accepted])) == (kind != "vacuous")


def test_further_seeds_do_not_make_up_for_an_undecided_run(define: Define) -> None:
    registry = define(on_seeds({0}, lambda: Undecided("who knows")))
    (row,) = verify(registry.select(), registry, Options(runs=3))
    assert (row.verdict, row.runs, row.runs_undecided) == ("undecided", 3, 1)


def test_accepting_every_run_upholds_nothing(define: Define) -> None:
    assert run(define(lambda _: Undecided("who knows")), accepts_undecided=True).verdict == "undecided"


def test_an_undecided_run_without_risk_is_vacuous(define: Define) -> None:
    checker = on_seeds({1}, lambda: Undecided("who knows"))
    row = run(define(checker, antecedent=lambda evidence: evidence.history.header.seed != 1))
    assert (row.verdict, counts(row)) == ("upheld", {"conclusive": 5, "vacuous": 1})


@pytest.mark.slow
def test_a_hanging_run_is_killed_inline(define: Define) -> None:
    row = run(define(on_seeds({1}, spin)), runs=2, engine=Inline(hang_s=0.2))
    assert row.verdict == "undecided"
    assert "seed 1 hung" in row.reason


def test_a_resumed_campaign_remembers_its_undecided_runs(define: Define, tmp_path: Path) -> None:
    registry = define(on_seeds({1}, lambda: Undecided("who knows")))
    vars(sys.modules[ORIGIN])["__spec__"] = systems.__spec__  # the results file has a digest of the source
    options = {"keeps_going": True, "results": tmp_path / "results.jsonl"}
    assert [run(registry, **options).verdict for _ in range(2)] == ["undecided", "undecided"]
    assert run(registry, accepts_undecided=True, **options).verdict == "upheld"


def test_an_undecided_run_in_an_old_results_file_is_not_vacuous() -> None:
    line = DECODER.decode(b'{"seed":0,"runs":[{"judged":{"a":{"verdict":"undecided","reason":"x"}},"findings":["y"]}]}')
    assert not line.runs[0].judged["a"].is_vacuous


def test_a_dangerous_verdict_is_more_severe_than_a_vacuous_one() -> None:
    vacuous, dangerous = Undecided("nothing", is_vacuous=True), Undecided("who knows")
    assert most_severe([vacuous, dangerous], Upheld()) is dangerous
    assert _replaces(dangerous, vacuous)
    assert _replaces(dangerous, Upheld())
    assert _replaces(Upheld(), vacuous)
    assert not _replaces(Upheld(), dangerous)
    assert not _replaces(vacuous, Upheld())


def test_stress_is_undecided_if_one_run_is(monkeypatch: pytest.MonkeyPatch) -> None:
    module = import_module("upheld.harness.threads.coverage")
    add = module.Coverage.add

    def add_second_as_undecided(coverage: Any, checked: Any, strategy: str) -> None:
        add(coverage, checked._replace(verdict=Undecided("who knows")) if coverage.runs == 1 else checked, strategy)

    monkeypatch.setattr(module.Coverage, "add", add_second_as_undecided)
    verdict = stress("queue:Queue", "queue", runs=4).verdict
    assert isinstance(verdict, Undecided)
    assert (verdict.reason, verdict.is_vacuous) == ("who knows", False)


@pytest.mark.parametrize(("failures", "runs"), [(0, 10), (1, 10), (11, 59), (9, 10), (3, 500)])
def test_the_bound_leaves_five_percent_to_so_few_failures(failures: int, runs: int) -> None:
    rate = failure_rate_bound(failures, runs)
    chance = sum(comb(runs, count) * rate**count * (1 - rate) ** (runs - count) for count in range(failures + 1))
    assert chance == pytest.approx(0.05)


# --- limits


@pytest.mark.parametrize(
    ("steps", "found", "verdict"),
    [
        pytest.param(50, Upheld(), "upheld", id="upheld with more steps"),
        pytest.param(50, Refuted(Anomaly("wrong", "It is wrong.")), "refuted", id="refuted with more steps"),
        pytest.param(500, Upheld(), "undecided", id="still too few steps"),
    ],
)
def test_a_run_at_a_step_limit_is_checked_again(define: Define, steps: int, found: Verdict, verdict: str) -> None:
    def search() -> Verdict:
        return found if (limit := scaled_limit(10)) >= steps else Undecided(f"no order in {limit} steps")

    row = run(define(on_seeds({1}, search)), keeps_going=True, shrinks=False)
    assert (row.verdict, counts(row)["rechecked"]) == (verdict, 1)


def test_the_linearizability_search_takes_the_larger_limit() -> None:
    class Opaque:
        """A register for which only the general search applies."""

        actions, initial, step = Register().actions, Register().initial, Register().step

    history = parse("".join(f"0 invoke write {n}\n0 ok write null\n0 invoke read\n0 ok read {n}\n" for n in range(4)))
    checker = Linearizable(Opaque(), steps_max=2)
    assert isinstance(checker.check(history), Undecided)
    verdict = check_with_recheck(lambda: checker.check(history))
    assert isinstance(verdict, Upheld)
    assert RECHECKED in verdict.evidence


@pytest.mark.parametrize(("events_max", "verdict"), [(8, "upheld"), (2, "undecided")])
def test_a_run_at_the_event_limit_is_repeated(
    define: Define, monkeypatch: pytest.MonkeyPatch, events_max: int, verdict: str
) -> None:
    for module in ("simulator.kernel", "campaigns.judging"):
        monkeypatch.setattr(f"upheld.harness.{module}.EVENTS_MAX", events_max)
    row = run(define(antecedent=lambda evidence: len(evidence.history.operations) == 3))
    assert row.verdict == verdict
    assert counts(row)["rechecked"] >= row.runs + row.runs_undecided > 0
    assert ("cut off" in row.reason) == (verdict == "undecided")


def test_a_fault_that_never_fired_is_named(define: Define) -> None:
    registry = define(budget=Budget(faults=frozenset({"disk-full"})))
    accepted = run(registry, accept=["disk-full"])
    assert first_screen_lines([accepted]) == ["not tested: these faults never had an effect: disk-full"]
    assert [entry.name for entry in run(registry).coverage.unchecked] == ["disk-full"]


# --- the user's code


class DiskIsCorruptError(RuntimeError):
    """An exception with which a node stops on purpose."""


ERRORS = [ValueError("no"), PanicException("no"), SystemExit(0), GeneratorExit(), asyncio.CancelledError()]


@pytest.mark.parametrize("error", [DiskIsCorruptError("no"), *ERRORS[1:]], ids=repr)
@pytest.mark.parametrize("place", ["handler", "constructor", "client"])
@pytest.mark.slow
def test_a_deliberate_exception_in_a_node_is_a_crash_on_the_first_screen(
    define: Define, place: str, error: BaseException
) -> None:
    fields = {
        "handler": {"nodes": node(lambda _: throw(error))},
        "constructor": {"nodes": lambda _: throw(error)},
        "client": {"client": type("Client", (systems.CounterClient,), {"on_invoke": lambda *_: throw(error)})},
    }
    row = run(define(**fields[place]), runs=2)
    assert (row.verdict, "never worked" in row.reason) == ("undecided", True)  # every request raises the exception
    (line,) = exception_lines([row], names_systems=False)
    assert line.startswith(f"exception: {type(error).__name__} at {HERE}:{throw.__code__.co_firstlineno + 1} in 2 runs")


@pytest.mark.parametrize(("accept", "verdict"), [((), "undecided"), (("panic",), "upheld")])
def test_a_panic_is_no_pass(define: Define, accept: tuple[str, ...], verdict: str) -> None:
    class Client(systems.CounterClient):
        def on_invoke(self, invocation: Any, out: Any) -> None:
            if self.asked == 1:
                throw(PanicException("no"))
            super().on_invoke(invocation, out)

    row = run(define(client=Client), runs=2, accept=accept)
    assert (row.verdict, "native code panicked" in row.reason) == (verdict, not accept)


@pytest.mark.parametrize(("outcome", "verdict"), [("fail", "upheld"), ("info", "undecided")])
def test_an_action_of_a_users_workload_may_always_be_refused(define: Define, outcome: str, verdict: str) -> None:
    row = run(define(client=client(outcome)), runs=2)
    assert row.verdict == verdict
    assert first_screen_lines([row]) == ["not tested: add: no such operation completed ok"] * (verdict == "upheld")


@pytest.mark.parametrize(("other", "verdict"), [("add-wins", "upheld"), ("remove-wins", "undecided")])
def test_one_set_policy_must_fit_all_runs(define: Define, other: str, verdict: str) -> None:
    def checker(evidence: Evidence) -> Verdict:
        policy = other if evidence.history.header.seed else "add-wins"
        return Upheld(evidence={"fitting_policies": (policy,)})

    assert run(define(checker), runs=2).verdict == verdict


@pytest.mark.parametrize("error", ERRORS, ids=repr)
@pytest.mark.parametrize("place", ["checker", "antecedent", "client", "workloads", "ranges", "services"])
def test_an_exception_outside_a_node_is_a_usage_error(define: Define, place: str, error: BaseException) -> None:
    def fail(*_: object) -> None:
        throw(error)

    value = {"workloads": {"w": Usage(fail)}, "ranges": {"a": fail}, "services": {"a": fail}}.get(place, fail)
    with pytest.raises(UsageError, match=rf"{HERE}:\d+: .* raised {type(error).__name__}"):
        run(define(**{place: value}))


@pytest.mark.parametrize("error", [KeyboardInterrupt(), pytest.fail.Exception("timeout")], ids=["interrupt", "pytest"])
def test_an_interrupt_is_no_crash(define: Define, error: BaseException) -> None:
    with pytest.raises(type(error)):
        run(define(nodes=node(lambda _: throw(error))))


def noting(*note: object) -> dict[str, Any]:
    return {"nodes": node(lambda out: out.note(*note)), "checker": LogMatching()}


def planning(*fields: Any) -> dict[str, Any]:
    return {"workloads": {"w": Usage(lambda *_: [PlannedOperation(*fields)])}}


MISTAKES = {
    "a checker returns a bool": ({"checker": lambda _: True}, "returned True; return Upheld"),
    "a checker is not adapted": ({"checker": Linearizable()}, "on_history"),
    "a refutation has no anomaly": ({"checker": lambda _: Refuted("bad")}, "malformed refutation"),
    "evidence is no dictionary": ({"checker": lambda _: Upheld(evidence=3)}, "evidence=3"),
    "an antecedent returns a list": ({"antecedent": lambda _: []}, "as an int"),
    "a note lacks facts": (noting("appended", 1), r'note\("appended", 1\); expected .*index, term, command'),
    "a fact has the wrong type": (noting("appended", "1", 1, 2), "the index is not an integer"),
    "a fact is no value": (noting("mine", {1}), rf"{HERE}:\d+: n1 .*not a JSON value"),
    "a note has no kind": (noting(7), "starts with its kind"),
    "a message is text": ({"nodes": node(lambda out: out.send("c0", "hi"))}, rf"{HERE}:\d+: n1 .*not a message"),
    "a result is no value": ({"client": client("ok", {1})}, "invalid result"),
    "an outcome is unknown": ({"client": client("okay")}, "outcome 'okay'"),
    "a client takes no context": ({"client": lambda: None}, "one argument, the context"),
    "there is no client": ({"client": None}, "`client` must be"),
    "a workload is a function": ({"workloads": {"w": lambda *_: []}}, "a workload needs"),
    "a time is a float": (planning(0, 1e9, "add"), "at_ns=1000000000.0; use int"),
    "an argument is no value": (planning(0, 1, "add", None, {1}), "invalid key or argument"),
    "a range is a pair": ({"ranges": {"a": (1, 2)}}, "a function of an RNG"),
    "a setting is no value": ({"settings": {"a": {1}}}, "the setting a"),
    "a fault is misspelled": ({"budget": Budget(faults=frozenset({"dely"}))}, "did you mean delay"),
    "a constructor draws an id": ({"nodes": lambda _: uuid.uuid4()}, "--determinism virtual"),
}


@pytest.mark.parametrize(("fields", "message"), MISTAKES.values(), ids=MISTAKES)
def test_a_mistake_is_explained(define: Define, fields: dict[str, Any], message: str) -> None:
    with pytest.raises(UpheldError, match=message):
        run(define(**fields))


def fail_in_worker(seed: int) -> None:
    throw([NondeterministicRun("it", "it draws"), PanicException("no"), SystemExit(0)][seed])


def test_an_error_leaves_a_worker_with_its_kind_or_its_location() -> None:
    replies = (SeedRunner().run(pickle.dumps(fail_in_worker), seed) for seed in range(3))
    ours, *users = (pickle.loads(pickle.dumps(reply)).error for reply in replies)
    assert (type(ours), str(ours)) == (NondeterministicRun, "it is not deterministic: it draws")
    assert all(HERE in str(error.usage_error) for error in users)


def fail_with_local_class(seed: int) -> None:
    throw(type("Local", ([UsageError, Exception][seed],), {})("no"))


def test_an_error_that_cannot_be_pickled_leaves_a_worker() -> None:
    replies = (SeedRunner().run(pickle.dumps(fail_with_local_class), seed) for seed in range(2))
    ours, users = (pickle.loads(pickle.dumps(reply)).error for reply in replies)
    assert (type(ours), str(ours)) == (UsageError, "no")
    assert "raised Local: no" in str(users.usage_error)


def test_an_exit_while_importing_is_no_pass(upheld: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "leaves.py").write_text("import sys\nsys.exit(0)\n")
    result = upheld("run", "leaves.py")
    assert result.status == 2
    assert "leaves.py" in result.err
    assert "Traceback" not in result.err


def test_the_command_line_names_the_rerun_and_the_option(define: Define, upheld: Callable[..., Any]) -> None:
    define(on_seeds({3}, lambda: Undecided("who knows")))
    vars(sys.modules[ORIGIN])["__spec__"] = systems.__spec__
    command = ("run", ORIGIN, "--runs", RUNS, "--executor", "inline")
    result = upheld(*command)
    assert result.status == 3
    rerun = next(line for line in result.out.splitlines() if "To rerun" in line).partition(": upheld ")[2]
    assert "seed 3: who knows" in upheld(*shlex.split(rerun), "--executor", "inline").out
    accepted = upheld(*command, "--accept-undecided", "--json")
    assert accepted.status == 0
    row = msgspec.convert(json.loads(accepted.out)["claims"][0], ClaimResult)
    assert counts(row) == {"conclusive": 5, "undecided": 1}
