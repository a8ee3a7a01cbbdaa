"""Each kind of shortfall withholds a pass, under each command to which it applies.

A row changes a scenario that passes, so that the claim `tiny.holds` lacks exactly one thing.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec
from pathlib import Path
from typing import Any, NamedTuple, NoReturn, get_args
from unittest.mock import Mock
from uuid import uuid4

import pytest

from upheld import KeyValue, Linearizable, parse
from upheld.checkers.verdict import Anomaly, Refuted, RunChecker, Undecided, Upheld, Verdict
from upheld.claims.claim import Feature, Trials
from upheld.claims.conformance.exceptions import CAUGHT
from upheld.claims.conformance.suite import Suite, SuiteClaim
from upheld.claims.registry import Registry, load
from upheld.claims.results import ClaimResult, SystemResult
from upheld.claims.suite_runs import SuiteResult, run_suite
from upheld.claims.verification import run_system, verify_claims
from upheld.harness.campaigns.executors import Inline, SeedResult
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.requirements import ShortfallKind
from upheld.harness.modules import import_origin
from upheld.harness.system import Budget, System, Variant, Workload
from upheld.harness.traits import SUITE_TRAITS
from upheld.histories.coverage import Coverage, CoverageEntry
from upheld.histories.evidence import Evidence
from upheld.histories.node_error import MISTAKE, VANISHED
from upheld.usercode.stopping import RunControl
from upheld.usercode.time_limits import TimeUp

tiny = import_origin(str(Path(__file__).with_name("tiny_systems.py")))

pytestmark = pytest.mark.usefixtures("no_detours")

RUN = "run"
KEEP_GOING = "run --keep-going"
VERIFY = "verify"
CONFORM = "conform"
COMMANDS = (RUN, KEEP_GOING, VERIFY, CONFORM)
OUTSIDE_SUITES = (RUN, KEEP_GOING, VERIFY)


def uphold(_: Evidence) -> Verdict:
    return Upheld()


def refute(_: Evidence) -> Verdict:
    return Refuted(Anomaly("planted", ("The run has a planted violation.",)))


def give_up(_: Evidence) -> Verdict:
    return Undecided("the checker gave up")


def kill(*_: object) -> NoReturn:
    raise MemoryError


def interrupt(*_: object) -> NoReturn:
    raise KeyboardInterrupt


def fits(*policies: str) -> RunChecker:
    return lambda _: Upheld(evidence={"fitting_policies": policies})


def catches(code: str) -> RunChecker:
    """Return a checker that reports an exception that crashed no node, as those of the CRDT suites do."""
    entry = CoverageEntry(kind="exception", name="KeyError in `merge`", treatment="interpreted", count=1, code=code)
    return lambda _: Upheld(coverage=Coverage((entry,)))


def report_caught_assertion(_: Evidence) -> Verdict:
    entry = CoverageEntry(kind="caveat", name="an assertion failed", treatment="interpreted", count=1, code=VANISHED)
    return Upheld(coverage=Coverage((entry,)))


def at_seed(seed: int, checker: RunChecker, otherwise: RunChecker = uphold) -> RunChecker:
    """Return a checker that applies `checker` to the runs of one seed."""

    def check(evidence: Evidence) -> Verdict:
        if evidence.history.header.seed == seed:
            return checker(evidence)
        return otherwise(evidence)

    return check


def only_in(seeds: Container[int]) -> Callable[[Evidence], int]:
    """Return an antecedent, or a feature's count of uses, that is 1 for these seeds."""
    return lambda evidence: int(evidence.history.header.seed in seeds)


def ask_for_extension(evidence: Evidence) -> Verdict:
    if (evidence.history.operations[-1].invoked_ns or 0) < tiny.LATE_NS:
        return Undecided("the run is too short", until_ns=tiny.LATE_NS)
    return Upheld()


def fail_calibration(evidence: Evidence) -> Verdict:
    """Refute a calibration run, which has no final request, and stop the test when the plan is repeated in full."""
    if any(each.argument == "final" for each in evidence.history.operations):
        interrupt()
    return refute(evidence)


class TimesOut(Inline):
    """Reaches the time limit when its work calls `interrupt`, so that no test depends on a clock."""

    def completed(self) -> Iterator[SeedResult]:
        try:
            yield from super().completed()
        except KeyboardInterrupt:
            raise TimeUp from None


def claim(checker: RunChecker = uphold, *, name: str = "holds", faults: str = "storm", **fields: Any) -> SuiteClaim:
    trials = Trials(checker, system="tiny", workload="calls", faults=faults)
    return SuiteClaim(id=f"tiny.{name}", statement="It holds.", by=trials, **fields)


def needing_feature(uses: Callable[[Evidence], int | None]) -> SuiteClaim:
    return claim(features=(Feature(name="snapshot", uses=uses, reason="none was taken", remedy="take one"),))


def pass_determinism_check(cases: Sequence[object], *_: object) -> tuple[str, ...]:
    return ("digest",) * len(cases)


@dataclass(frozen=True)
class Scenario:
    """A system, its claims and the options of a command. With the defaults, every command upholds the claim.

    Attributes:
        subject: The claim whose verdict is tested.
        others: Claims that share its runs.
        faults: The fault budget.
        runs: The value of `--runs`.
        default_runs: The system's own number of runs.
        selection: The keywords of `run_suite`. With `only`, the other commands also load the system as a suite, and
            test only the subject.
    """

    subject: SuiteClaim = field(default_factory=claim)
    others: tuple[SuiteClaim, ...] = ()
    nodes: type = tiny.Node
    workload: Workload = field(default_factory=tiny.Calls)
    faults: tuple[str, ...] = ()
    runs: int = 2
    default_runs: int = 20
    options: Mapping[str, Any] = field(default_factory=dict)
    selection: Mapping[str, Any] = field(default_factory=dict)
    executor: type[Inline] = Inline
    check_digests: Callable[..., tuple[str, ...]] = pass_determinism_check


Result = SystemResult | SuiteResult
Execute = Callable[..., Result]


@pytest.fixture(autouse=True)
def determinism_check(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Replace the determinism check, which starts a process."""
    check = Mock(side_effect=pass_determinism_check)
    monkeypatch.setattr("upheld.harness.campaigns.determinism.check_digests", check)
    return check


@pytest.fixture(autouse=True)
def quick_campaigns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a suite give up after few seeds, and skip the search for plug-ins, which costs more than the runs."""
    monkeypatch.setattr("upheld.claims.conformance.loading.SUITE_TRAITS", replace(SUITE_TRAITS, fault_wait_min=8))
    monkeypatch.setattr("upheld.claims.registry.entry_points", lambda **_: ())


@pytest.fixture
def execute(monkeypatch: pytest.MonkeyPatch, determinism_check: Mock) -> Execute:
    """Return a function that runs a scenario under a command. Its keywords are further options."""

    def execute(command: str, scenario: Scenario, **more: Any) -> Result:
        determinism_check.side_effect = scenario.check_digests
        workloads = {"calls": scenario.workload}
        variant = Variant(nodes=scenario.nodes, client=tiny.Client, workloads=workloads, runs=scenario.default_runs)
        budget = Budget(faults=frozenset(scenario.faults), crashed_max="all")
        system = System(name="tiny", variants={"reference": variant}, budget=budget, sizes=(1,))
        claims = (scenario.subject, *scenario.others)
        origin = f"tiny_{uuid4().hex}"  # loaded suites are cached by name
        module = module_from_spec(ModuleSpec(origin, None))
        vars(module).update(SYSTEM=system, CLAIMS=claims, Node=scenario.nodes)
        monkeypatch.setitem(sys.modules, origin, module)
        options = Options(
            runs=scenario.runs,
            keeps_going=command == KEEP_GOING,
            engine=scenario.executor(),
            control=RunControl(),
            **{**scenario.options, **more},
        )
        selected: tuple[SuiteClaim, ...] = ()
        if "only" in scenario.selection:
            selected = (scenario.subject,)
        if command == CONFORM or selected:
            suite = Suite(name="tiny", summary="", page="", reference="", build=lambda *_: (system, claims))
            monkeypatch.setattr("upheld.claims.conformance.catalog.all_suites", lambda: {"tiny": suite})
            origin += ":Node@tiny"
        if command == CONFORM:
            return run_suite(origin, options, **scenario.selection)
        registry = Registry((load(origin),))
        if command == VERIFY:
            return verify_claims(selected or claims, registry, options)
        return run_system("tiny", registry, options, selected)

    return execute


def subject_of(result: Result) -> ClaimResult:
    return next(each for each in result.claims if each.id == "tiny.holds")


def assert_verdict(result: Result, verdict: str, reason: str = "") -> None:
    """Assert the verdict of `tiny.holds` and a part of its reason. A suite must have the same verdict."""
    untested = [each for each in result.not_applicable if each.id == "tiny.holds" and each.is_undecided]
    if untested:
        assert verdict == "undecided"
        assert reason in untested[0].reason
    else:
        subject = subject_of(result)
        assert subject.verdict == verdict, subject.reason
        assert reason in subject.reason
        has_rate_bound = verdict == "upheld" and subject.kind == "always"
        assert (subject.failure_rate_below is not None) == has_rate_bound
    if isinstance(result, SuiteResult):
        assert result.verdict == verdict


class Row(NamedTuple):
    """A scenario, a part of its verdict's reason, the name for `--accept` if there is one, and the commands."""

    scenario: Scenario
    reason: str = "no violation"
    accept: str = ""
    commands: tuple[str, ...] = COMMANDS


def by_command(rows: Mapping[str, Row]) -> list[Any]:
    return [pytest.param(each, row, id=f"{name}, {each}") for name, row in rows.items() for each in row.commands]


# The nodes never read their clocks.
UNFIRED = Scenario(faults=("clock-offset",))
REFUSED = Scenario(workload=tiny.Calls(("ping", "refused")))
# Only some of its runs complete a ping during a fault.
SOMETIMES_BUSY = Scenario(workload=tiny.RandomCalls(minimum={"ping": 1}), faults=("delay",), runs=4)
# When it stops, `tiny.holds` has its runs, and the campaign still searches for the other claim's witness.
STOPPED = Scenario(
    claim(at_seed(4, interrupt)),
    others=(claim(name="reached", kind="sometimes", required=False),),
    runs=10,
    default_runs=3,
)
STOPPED_VERIFYING = replace(STOPPED, runs=3)
CATCHES = Scenario(claim(at_seed(1, catches(CAUGHT))))
# As in the suite for a service, the claim about exceptions allows deliberate ones. It is not selected.
FORBIDS_MISTAKES = Scenario(
    others=(claim(name="no_exceptions", forbids_only_mistakes=True),), selection={"only": ["holds"]}
)

SHORTFALLS = {
    "runs: never at risk": Row(Scenario(claim(antecedent=only_in(()))), "the claim was never at risk"),
    "runs: one is too few": Row(Scenario(claim(antecedent=only_in({0})), runs=5), "only 1 conclusive run of the"),
    "runs: below the minimum": Row(
        replace(SOMETIMES_BUSY, workload=tiny.Calls(minimum={"ping": 2})), "only 1 ping completed under faults"
    ),
    "runs: time limit": Row(
        Scenario(claim(at_seed(9, interrupt)), runs=10, executor=TimesOut),
        "only 9 conclusive runs of the 10 needed; the time limit was reached",
    ),
    "witness": Row(Scenario(claim(kind="sometimes")), "no witness in"),
    "notes: hidden by a killed run": Row(
        Scenario(
            claim(notes=("voted",)), others=(claim(at_seed(1, kill), name="other"),), options={"accept": ["killed"]}
        ),
        "its notes may be missing",
    ),
    "fault": Row(UNFIRED, "never had an effect: clock-offset", "clock-offset"),
    "fault: outside the budget": Row(
        Scenario(claim(faults="crash"), faults=("delay",)), "no fault was injected", "crash", (KEEP_GOING, VERIFY)
    ),
    "fault: ruled out": Row(Scenario(faults=("leave",)), "no fault was injected", "leave", (KEEP_GOING, VERIFY)),
    "action: never answered": Row(
        Scenario(workload=tiny.Calls(("ignored",))), "the action ignored never worked", "action:ignored"
    ),
    "action: refused in a suite": Row(REFUSED, "the action refused never worked", "action:refused", (CONFORM,)),
    "feature": Row(Scenario(needing_feature(only_in(()))), "the feature snapshot never worked", "feature:snapshot"),
    "undecided: checker": Row(Scenario(claim(at_seed(1, give_up))), "seed 1: the checker gave up", "undecided"),
    "undecided: exception in an extended run": Row(
        Scenario(claim(at_seed(1, ask_for_extension)), nodes=tiny.FailsWhenExtended),
        "when the run was extended, n1 raised KeyError",
        "undecided",
        (CONFORM,),  # the other commands end with a usage error
    ),
    "killed": Row(Scenario(claim(at_seed(1, kill))), "1 run was killed", "killed"),
    "panic": Row(Scenario(nodes=tiny.Panics), "native code panicked", "panic", OUTSIDE_SUITES),
    "exception: panic in a suite": Row(
        Scenario(nodes=tiny.Panics, selection={"only": ["holds"]}), "PanicException", "panic", (CONFORM,)
    ),
    "exception: unchecked in a suite": Row(
        Scenario(nodes=tiny.Raises, selection={"only": ["holds"]}), "DeliberateError", "panic"
    ),
    "exception: caught": Row(replace(CATCHES, selection={"only": ["holds"]}), "KeyError in `merge`", "exceptions"),
    "exception: mistake": Row(replace(FORBIDS_MISTAKES, nodes=tiny.MakesMistake), "NameError", "panic"),
    "exception: caught mistake": Row(
        replace(FORBIDS_MISTAKES, subject=claim(catches(MISTAKE))), "KeyError in `merge`", "panic"
    ),
    "assertion": Row(Scenario(claim(at_seed(1, report_caught_assertion))), "an assertion failed", "assertions"),
    "policy": Row(Scenario(claim(at_seed(1, fits("add-wins"), fits("remove-wins")))), "no policy fits all"),
    "share": Row(replace(SOMETIMES_BUSY, options={"share_min": 1.0}), "100% required"),
    "determinism: killed": Row(Scenario(check_digests=kill), "the determinism check did not finish", "killed"),
    "determinism: time limit": Row(
        Scenario(check_digests=interrupt, executor=TimesOut), "the determinism check did not finish: the time limit"
    ),
    "untried-plan": Row(
        # Only the calibration uses seed 2.
        Scenario(
            claim(at_seed(2, fail_calibration)), faults=("crash",), runs=1, options={"seed": 13}, executor=TimesOut
        ),
        "a plan that failed during the calibration was not repeated",
    ),
    "stopped: with seeds left": Row(
        STOPPED, "no violation in 4 conclusive runs; the test was interrupted", commands=(RUN, KEEP_GOING)
    ),
    "stopped: with another claim open": Row(
        STOPPED_VERIFYING, "no violation in 4 conclusive runs; the test was interrupted", commands=(VERIFY, CONFORM)
    ),
}

PASSES = {
    "nothing is lacking": Row(Scenario(), "no violation in 2 conclusive runs"),
    "one witness": Row(Scenario(claim(at_seed(1, refute), kind="sometimes")), "witnessed by a run"),
    "no notes for another claim": Row(Scenario(others=(claim(name="other", notes=("voted",)),))),
    "a refused action without a minimum": Row(REFUSED, commands=OUTSIDE_SUITES),
    "a feature works once": Row(Scenario(needing_feature(only_in({1})))),
    "an extended run": Row(Scenario(claim(ask_for_extension))),
    "an exception as a crash": Row(Scenario(nodes=tiny.Raises, selection={"skip": ["no_exceptions"]})),
    "a deliberate exception": Row(replace(FORBIDS_MISTAKES, nodes=tiny.Raises)),
    "a caught exception that is allowed": Row(replace(FORBIDS_MISTAKES, subject=CATCHES.subject)),
    "a common policy": Row(Scenario(claim(at_seed(1, fits("add-wins"), fits("add-wins", "remove-wins"))))),
    "a sufficient share": Row(replace(SOMETIMES_BUSY, options={"share_min": 0.25})),
    "a time limit with seeds left": Row(replace(STOPPED, executor=TimesOut), "time limit", commands=(RUN, KEEP_GOING)),
    "a time limit with another claim open": Row(
        replace(STOPPED_VERIFYING, executor=TimesOut), "time limit", commands=(VERIFY, CONFORM)
    ),
}


def test_the_table_has_each_kind_under_each_command() -> None:
    tested = {(name.partition(":")[0], command) for name, row in SHORTFALLS.items() for command in row.commands}
    possible = {(kind, command) for kind in get_args(ShortfallKind) for command in COMMANDS}
    # A suite treats a panic like any other exception.
    assert possible - tested == {("panic", CONFORM)}


@pytest.mark.parametrize(("command", "row"), by_command(SHORTFALLS))
def test_a_shortfall_withholds_the_pass_unless_it_is_accepted(execute: Execute, command: str, row: Row) -> None:
    assert_verdict(execute(command, row.scenario), "undecided", row.reason)
    if row.accept:
        assert_verdict(execute(command, row.scenario, accept=[row.accept]), "upheld")


@pytest.mark.parametrize(("command", "row"), by_command(PASSES))
def test_a_claim_without_a_shortfall_is_upheld(execute: Execute, command: str, row: Row) -> None:
    assert_verdict(execute(command, row.scenario), "upheld", row.reason)


@pytest.mark.parametrize("name", [name for name, row in SHORTFALLS.items() if VERIFY in row.commands])
def test_other_names_do_not_accept_a_shortfall(execute: Execute, name: str) -> None:
    row = SHORTFALLS[name]
    others = {"all"}
    if row.accept:
        others = {each.accept for each in SHORTFALLS.values()} - {row.accept, ""}
    if row.accept in {"exceptions", "panic"}:
        others -= {"exceptions", "panic"}  # They are synonyms.
    assert_verdict(execute(VERIFY, row.scenario, accept=sorted(others)), "undecided", row.reason)


@pytest.mark.linux("simulates a service")
@pytest.mark.parametrize("command", OUTSIDE_SUITES)
@pytest.mark.parametrize(
    ("accept", "verdict", "reason"),
    [("panic", "undecided", "an assertion failed at"), ("assertions", "upheld", "no violation")],
)
def test_a_caught_assertion_of_a_service_withholds_the_pass(
    command: str, accept: str, verdict: str, reason: str
) -> None:
    module = load(str(Path(__file__).with_name("tiny_service.py")))
    registry = Registry((module,))
    options = Options(runs=1, keeps_going=command == KEEP_GOING, accept=[accept])
    if command == VERIFY:
        result = verify_claims(module.claims, registry, options)
    else:
        result = run_system(module.origin, registry, options)
    assert result.claims[0].verdict == verdict
    assert reason in result.claims[0].reason


@pytest.mark.parametrize("command", [RUN, KEEP_GOING])
@pytest.mark.parametrize(("conclusive", "verdict"), [(4, "undecided"), (5, "upheld")])
def test_run_counts_seeds_and_needs_a_quarter(execute: Execute, command: str, conclusive: int, verdict: str) -> None:
    result = execute(command, Scenario(claim(antecedent=only_in(range(conclusive))), runs=20))
    assert_verdict(result, verdict, f"{conclusive} conclusive runs")
    assert result.groups[0].runs == 20


@pytest.mark.parametrize("command", [VERIFY, CONFORM])
@pytest.mark.parametrize(("conclusive", "verdict", "seeds"), [(4, "undecided", 20), (5, "upheld", 8)])
def test_verify_counts_conclusive_runs(
    execute: Execute, command: str, conclusive: int, verdict: str, seeds: int
) -> None:
    result = execute(command, Scenario(claim(antecedent=only_in(range(3, 3 + conclusive))), runs=5))
    assert_verdict(result, verdict, f"{conclusive} conclusive runs")
    assert result.groups[0].runs == seeds


@pytest.mark.parametrize(
    ("checker", "accept", "verdict", "treatments"),
    [
        pytest.param(kill, [], "undecided", {"corpus-killed": "unchecked"}, id="killed"),
        pytest.param(kill, ["killed"], "upheld", {"corpus-killed": "accepted"}, id="killed and accepted"),
        pytest.param(give_up, [], "upheld", {"corpus-undecided": "ignored"}, id="undecided"),
        pytest.param(refute, ["all"], "refuted", {}, id="refuted"),
    ],
)
def test_a_corpus_plan_prevents_a_pass_if_it_is_killed_or_refuted(
    execute: Execute,
    monkeypatch: pytest.MonkeyPatch,
    checker: RunChecker,
    accept: list[str],
    verdict: str,
    treatments: dict[str, str],
) -> None:
    monkeypatch.setattr(
        "upheld.claims.verification.find_corpus_plans", lambda groups: [[each.plans.draw(99)] for each in groups]
    )
    result = execute(VERIFY, Scenario(claim(at_seed(99, checker))), accept=accept)
    assert_verdict(result, verdict)
    entries = subject_of(result).coverage.entries
    assert {each.name: each.treatment for each in entries if each.name.startswith("corpus-")} == treatments


@pytest.mark.parametrize("command", COMMANDS)
def test_only_verify_takes_a_witness_from_the_corpus(
    execute: Execute, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    monkeypatch.setattr(
        "upheld.claims.verification.find_corpus_plans", lambda groups: [[each.plans.draw(99)] for each in groups]
    )
    result = execute(command, Scenario(claim(at_seed(99, refute), kind="sometimes")))
    assert_verdict(result, "upheld" if command == VERIFY else "undecided")


@pytest.mark.parametrize(
    ("named", "verdict", "treatment"),
    [
        pytest.param(None, "upheld", "accepted", id="one kind of a profile suffices"),
        pytest.param("crash,clock-offset", "undecided", "unchecked", id="each named kind is needed"),
    ],
)
def test_run_requires_only_named_faults(execute: Execute, named: str | None, verdict: str, treatment: str) -> None:
    result = execute(RUN, Scenario(workload=tiny.RandomCalls(), faults=("clock-offset", "crash"), runs=6), faults=named)
    assert_verdict(result, verdict)
    faults = [(each.name, each.treatment) for each in subject_of(result).coverage.entries if each.kind == "fault"]
    assert faults == [("clock-offset", treatment)]


@pytest.mark.parametrize("command", [VERIFY, CONFORM])
def test_a_campaign_goes_on_until_a_feature_works(execute: Execute, command: str) -> None:
    result = execute(command, Scenario(needing_feature(only_in({4}))))
    assert_verdict(result, "upheld", "5 conclusive runs")
    assert result.groups[0].extended_for == ("the feature snapshot",)
    assert result.groups[0].extended_to == "try the feature snapshot"


@pytest.mark.parametrize("command", COMMANDS)
def test_an_optional_failure_does_not_hide_a_required_one(execute: Execute, command: str) -> None:
    optional = claim(at_seed(3, refute), name="optional", required=False)
    assert_verdict(execute(command, Scenario(claim(at_seed(10, refute)), others=(optional,), runs=11)), "refuted")


@pytest.mark.parametrize("command", [KEEP_GOING, VERIFY, CONFORM])
def test_an_action_that_always_meets_a_known_failure_is_not_tested(execute: Execute, command: str) -> None:
    def refute_rare(evidence: Evidence) -> Verdict:
        has_rare = any(each.action == "rare" for each in evidence.history.operations)
        return refute(evidence) if has_rare else Upheld()

    others = (claim(refute_rare, name="other"),)
    scenario = Scenario(others=others, workload=tiny.RandomCalls(("rare",)), runs=12, options={"known": ["other:*"]})
    assert_verdict(execute(command, scenario), "undecided", "completed ok in a run without a known failure")
    assert_verdict(execute(command, scenario, accept=["action:rare"]), "upheld")


def test_exits_first_does_not_pass_at_an_optional_failure(execute: Execute) -> None:
    # The wait for a witness takes the campaign past the runs that `tiny.holds` needs.
    optional = claim(at_seed(3, refute), name="optional", required=False)
    scenario = Scenario(claim(at_seed(6, refute)), others=(optional, *STOPPED.others))
    assert_verdict(execute(CONFORM, scenario, exits_first=True), "refuted")


@pytest.mark.parametrize("command", COMMANDS)
def test_an_action_in_the_minimum_must_succeed_without_faults(execute: Execute, command: str) -> None:
    scenario = Scenario(workload=tiny.Calls(("refused",), {"refused": 1}))
    assert_verdict(execute(command, scenario), "undecided", "refused")


@pytest.mark.parametrize(("key", "verdict"), [("written", "upheld"), ("other", "undecided")])
def test_a_run_counts_only_if_a_read_could_have_seen_the_write(execute: Execute, key: str, verdict: str) -> None:
    history = parse(f"""
        1 invoke get {key}:
        0 invoke put written: 7
        1 ok get {key}: null
        0 ok put written:
    """)
    scenario = Scenario(claim(lambda _: Linearizable(KeyValue()).check(history)))
    assert_verdict(execute(VERIFY, scenario), verdict)
