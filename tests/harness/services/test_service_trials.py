"""The plan style `steps`: which trials an application gets, what they find, and what its pass says."""

import json
import re
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest
from service_plans import draw_plan, draw_with_timing

from upheld import Service
from upheld.checkers.minimal import run_proposals
from upheld.claims.naming import find_system
from upheld.claims.services import steps as step_evidence
from upheld.claims.services.loading import _build
from upheld.harness.campaigns.features import count_uses
from upheld.harness.plan import Occurrence, PlannedOperation, read_plan
from upheld.harness.services.campaign.tactics import planner_of
from upheld.harness.services.exchanges.naming import StepName
from upheld.harness.services.machines.host import sharing_servers
from upheld.harness.services.plans import steps
from upheld.harness.services.plans.probing import ServiceTiming
from upheld.harness.services.plans.rotation import STEPS
from upheld.harness.services.plans.steps import Action, Step, StepList
from upheld.harness.services.plans.trials import TRIALS_PER_RUN, list_trials
from upheld.harness.shrinking.trials import keep_one_trial
from upheld.harness.simulator.checks import check_plan
from upheld.harness.simulator.run import run_plan
from upheld.histories.errors import UsageError
from upheld.histories.event import Event, Kind
from upheld.histories.history import History
from upheld.histories.values import Map
from upheld.impl.node import MS, SECOND
from upheld.services import DEFAULT_FAULTS

FILE = Path(__file__).resolve().parent / "programs" / "tickets.py"
LEASES = FILE.with_name("leases.py")
ALL = ",".join(DEFAULT_FAULTS)
STORE = Service(lambda _: None, lambda *_: None, actions="get,put", infrastructure="n1", targets="n2,n3", always=bool)


def step(action, text, *, is_change=False):
    return Step(action, text, 1, "n2", "n1", StepName(text, frozenset(text.split()[1:]), is_change, is_change))


FOUND = StepList(
    {
        name: Action(PlannedOperation(0, 0, name, "x", 1, "n2"), 100 * MS, has_late_steps=False)
        for name in ("get", "put")
    },
    [
        step("get", "GET user"),
        step("get", "GET value"),
        step("put", "GET user"),
        step("put", "SET value", is_change=True),
        step("put", "SET log", is_change=True),
    ],
)


def trials(profile=ALL, **options):
    runs = list_trials(replace(STORE, **options), FOUND, profile)
    return [(each.step.label, each.fault, each.rival) for run in runs for each in run]


def test_kills_and_lost_replies_after_changes_come_first():
    assert trials()[:5] == [
        ("put: SET value", "crash", ""),
        ("put: SET value", "reply-lost", ""),
        ("put: SET log", "crash", ""),
        ("put: SET log", "reply-lost", ""),
        ("get: GET value", "reply-held", "put"),
    ]


def test_another_action_is_a_rival_only_if_it_changes_the_subject():
    rivals = {(label, rival) for label, _, rival in trials() if label.startswith("get") and rival}
    assert rivals == {("get: GET user", "get"), ("get: GET value", "get"), ("get: GET value", "put")}


@pytest.mark.parametrize(
    ("profile", "options", "kinds"),
    [
        pytest.param("crash", {}, {"crash"}, id="crash"),
        pytest.param("reset", {}, {"reply-lost"}, id="reset"),
        pytest.param("pause", {}, {"reply-held", "long-stall"}, id="pause"),
        pytest.param("delay", {}, {"reply-held"}, id="delay"),
        pytest.param("restart,partition,loss", {}, set(), id="others"),
        pytest.param(ALL, {"never_crash": "n2"}, {"reply-lost", "reply-held", "long-stall"}, id="never_crash"),
    ],
)
def test_an_excluded_fault_is_left_out(profile, options, kinds):
    assert {fault for _, fault, _ in trials(profile, **options)} == kinds


@pytest.fixture
def draw():
    timing = ServiceTiming(SECOND, 10 * MS, SECOND)

    def draw_run(number, **options):
        system = _build(replace(STORE, **options), "store", f"{__file__}:STORE")["SYSTEM"]
        plan = draw_with_timing(system, timing, steps=FOUND, seed=9, workload="service", profile=ALL, trial_run=number)
        check_plan(plan, system)
        return plan

    return draw_run


def test_the_random_search_follows_the_trials(draw):
    plans = [draw(number) for number in range(4)]
    assert [len(each.faults) for each in plans[:3]] == [TRIALS_PER_RUN, 6, 1]
    assert [each.style == STEPS for each in plans] == [True, True, True, False]


def test_long_stalls_have_runs_of_their_own(draw):
    assert [max(each.stall_ns for each in draw(number).faults) for number in range(3)] == [0, 60 * SECOND, 0]


@pytest.mark.parametrize(("profile", "kinds"), [(ALL, ["crash", "reply-lost"]), ("crash,reset", [])])
def test_a_contended_step_gets_its_faults_only_if_a_reply_may_be_held(profile, kinds):
    waiter = step("put", "RPUSH late", is_change=True)._replace(held_step=FOUND.steps[3])
    runs = list_trials(STORE, FOUND._replace(steps=[*FOUND.steps, waiter]), profile)
    assert [each.fault for run in runs for each in run if each.step == waiter] == kinds


@pytest.mark.parametrize(("number", "stall_ns"), [(0, SECOND), (2, -1)], ids=["at a kill", "negative"])
def test_an_invalid_stall_is_refused(draw, number, stall_ns):
    plan = draw(number)
    fault = msgspec.structs.replace(plan.faults[0], stall_ns=stall_ns)
    with pytest.raises(UsageError, match="`stall_ns` must be positive"):
        check_plan(
            msgspec.structs.replace(plan, faults=(fault,)), _build(STORE, "store", f"{__file__}:STORE")["SYSTEM"]
        )


def test_a_call_shares_its_key_only_with_its_rival(draw):
    plan = draw(0)
    for number, fault in enumerate(plan.faults, 1):
        calls = [(each.at_ns, each.node, each.is_rival) for each in plan.operations if each.key == f"k{number}"]
        rivals = [(fault.armed_ns, "n3", True)] if fault.fault == "reply-held" else []
        assert calls == [(fault.armed_ns, "n2", False), *rivals]
    assert len({each.argument for each in plan.operations}) == len(plan.operations)


def shrink_trials(plan, causes):
    """Return the keys of each candidate, for a failure that cites no call and needs the trials with these keys."""
    tried = []

    def fails(candidate):
        tried.append({each.key for each in candidate.operations})
        return causes <= tried[-1]

    failure = SimpleNamespace(plan=plan, select_calls=lambda _: [], is_about_property=True)
    run_proposals(keep_one_trial(failure), fails)
    return tried


@pytest.mark.parametrize("number", range(1, TRIALS_PER_RUN + 1))
def test_the_failing_trial_is_found_by_bisection(draw, number):
    tried = shrink_trials(draw(0), {f"k{number}"})
    assert {f"k{number}"} in tried
    assert len(tried) <= 5


def test_a_failure_that_needs_two_trials_keeps_both(draw):
    causes = {"k2", "k11"}
    assert [keys for keys in shrink_trials(draw(0), causes) if causes <= keys][-1] == causes


def test_a_model_gets_unique_values_and_final_reads_of_the_written_keys(draw):
    plan = draw(0, model="kv")
    writes = [each for each in plan.operations if each.action == "put"]
    final = [each for each in plan.operations if each.at_ns >= plan.phases.final_ns and each.action == "get"]
    assert len({each.argument for each in writes}) == len(writes)
    assert {each.key for each in writes if not each.probe} <= {each.key for each in final}


@pytest.mark.parametrize(("rivals", "count"), [(["put"], 0), (["put", "get"], 1)])
def test_a_step_has_had_its_rival_call_only_if_each_rival_ran(monkeypatch, rivals, count):
    events = []
    for time, rival in enumerate(rivals):
        call = Event(process=2 * time, kind=Kind.INVOKE, action="get", key=f"k{time}", time=time)
        held = Map({"step": "GET value", "k": 1})
        events.append(call)
        events.append(Event(process="nemesis", kind=Kind.INFO, action="reply-held", time=time, extra=held))
        events.append(msgspec.structs.replace(call, process=2 * time + 1, action=rival))
    numbered = [msgspec.structs.replace(each, index=index) for index, each in enumerate(events)]
    uses = count_uses([step_evidence.STRUCK], SimpleNamespace(history=History.of_events(numbered), diagnostics=()))
    monkeypatch.setattr(step_evidence, "list_trial_runs", lambda _: (FOUND, list_trials(STORE, FOUND, "delay")))
    names = [each.name for each in step_evidence.step_entries(SimpleNamespace(trial_seeds=range(9)), uses)]
    assert f"5 steps: a rival call at {count} of 5" in names


@pytest.fixture(scope="module")
def sharing():
    """Yield the system whose calls share a reservation, and its first plan with only held replies."""
    found = find_system(f"{FILE}:SHARING")
    with sharing_servers():
        yield found.system, draw_plan(found.system, seed=0, workload="service", profile="pause", trial_run=0)


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_a_rival_whose_reply_was_never_held_stays_out_of_later_trials(sharing):
    system, plan = sharing
    missed = msgspec.structs.replace(plan.faults[0], on=Occurrence("*", "step:GET /nothing", 1))
    calls = [each for each in plan.operations if each.key in {"k1", "k2"}]
    run = run_plan(msgspec.structs.replace(plan, faults=(missed, plan.faults[1]), operations=tuple(calls)), system)
    early = [each.key for each in run.evidence.history.operations if each.invoked_ns < plan.phases.heal_ns]
    assert early == ["k1", "k2", "k2"]


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_the_steps_of_shared_are_listed_once_and_get_no_rival(sharing):
    system, plan = sharing
    planner = planner_of(system)
    runs = list_trials(planner.service, planner.measurer.known_steps(plan.nodes), ALL)
    found = [(each.step.label, each.fault) for run in runs for each in run if "seat-?-?" in each.step.name]
    assert found == [("shared: POST /seat-?-?/claim/-?", fault) for fault in ("crash", "reply-lost")]


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_a_statement_of_sqlite_that_returns_no_rows_has_no_data():
    system = find_system(f"{FILE}:SPLIT_COUNTER").system
    with sharing_servers():
        plan = draw_plan(system, seed=0, workload="service", profile="crash", trial_run=0)
        names = ("DELETE amounts -> data", "DELETE amounts")
        faults = [
            msgspec.structs.replace(fault, on=Occurrence("*", f"step:{name}", 1))
            for fault, name in zip(plan.faults, names, strict=False)
        ]
        history = run_plan(msgspec.structs.replace(plan, faults=tuple(faults)), system).evidence.history
    assert [each.extra["step"] for each in history.of("nemesis") if each.action == "crash"] == ["DELETE amounts"]


@pytest.fixture
def run(upheld):
    return lambda name, *options: upheld("run", f"{FILE}:{name}", "--executor", "inline", *options)


def words(text):
    return " ".join(text.split())


def place(marker, file=FILE):
    lines = file.read_text().splitlines()
    return next(number for number, line in enumerate(lines, 1) if line.endswith(f"# {marker}"))


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
@pytest.mark.parametrize(
    ("name", "fault", "calls"),
    [
        ("RETRY", "the reply to POST /charge-?/add/? is lost", 1),
        ("RACE", "the reply to GET /seat-? is held up", 2),
        ("WAITLIST", "the reply to GET /waitlist-? is held up", 3),
        ("RENAME", "a kill right after POST /name-?/set/?", 2),
        ("KILL", "a kill right after POST /receipt-?/set/?", 1),
    ],
)
def test_a_bug_is_shrunk_to_its_trial_and_replays(run, upheld, name, fault, calls):
    result = run(name, "--runs", "4", "--seed", "1000")
    assert result.status == 1
    assert f"{place(name.lower())} fault: {fault}" in words(result.out)
    [path] = Path("runs").glob("tickets-*/reference-*/plan.json")
    assert read_plan(path).size == (calls, 1)
    replayed = upheld("replay", path)
    assert (replayed.status, fault in words(replayed.out)) == (1, True)


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
@pytest.mark.parametrize(
    ("name", "marker", "fault", "faults"),
    [
        ("UNFENCED", "stall", "a long stall: 60 s pass, and the reply to GET /read/last-? is held up", 1),
        ("REPEATS", "waiter", "the reply to POST /add/waits-?/? is lost", 2),
    ],
    ids=["an expired lease", "a contended step"],
)
def test_a_bug_behind_a_lock_is_shrunk_to_its_trial_and_replays(upheld, name, marker, fault, faults):
    result = upheld("run", f"{LEASES}:{name}", "--executor", "inline", "--runs", "3")
    assert result.status == 1
    assert f"{place(marker, LEASES)} fault: {fault}" in words(result.out)
    [path] = Path("runs").glob("leases-*/reference-*/plan.json")
    assert read_plan(path).size == (2, faults)
    replayed = upheld("replay", path)
    assert (replayed.status, fault in words(replayed.out)) == (1, True)


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
@pytest.mark.parametrize(
    ("name", "line"),
    [
        pytest.param("FENCED", "a long stall at 8 of 8", id="a lease with fencing"),
        pytest.param("SIGNED", "a long stall at 6 of 6", id="the clocks of clients and properties"),
        pytest.param(
            "IDEMPOTENT", "no long stall was tried for call, since results_differ fails", id="an idempotency key"
        ),
        pytest.param("CACHE", "since the results contradict the model", id="a cached value"),
    ],
)
def test_correct_code_whose_keys_expire_is_upheld(upheld, name, line):
    result = upheld("run", f"{LEASES}:{name}", "--executor", "inline", "--runs", "3")
    assert (result.status, line in words(result.out)) == (0, True), result.out


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_a_key_that_expires_by_design_hides_no_lease_of_another_action(upheld):
    result = upheld("run", f"{LEASES}:UNFENCED_AND_IDEMPOTENT", "--executor", "inline", "--runs", "3")
    assert result.status == 1
    assert "(to omit these, remove `pause` from `faults`)" in words(result.out)


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_a_fence_that_only_writes_check_is_refuted(upheld):
    result = upheld("run", f"{LEASES}:HALF_FENCED", "--executor", "inline", "--runs", "4")
    assert (result.status, "a result was given twice" in words(result.out)) == (1, True)
    [path] = Path("runs").glob("leases-*/reference-*/plan.json")
    assert read_plan(path).size == (2, 2)


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
@pytest.mark.parametrize(("name", "count"), [("SLOW", 3), ("TOO_SLOW", 0)])
def test_a_rival_counts_only_if_the_held_reply_arrives_within_its_timeout(run, name, count):
    output = words(run(name, "--runs", "3", "--accept", "all").out)
    assert f"a rival call at {count} of 3, a long stall at {count} of 3" in output
    assert "raise --runs" not in output
    assert "other requests got only the random search: POST /heartbeat/set/?" in output


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_a_model_refutes_a_kill_between_two_commits(run):
    result = run("SPLIT_COUNTER", "--runs", "2")
    assert result.status == 1
    assert re.search(r"COMMIT -> ok .* fault: a kill right after (COMMIT of )?INSERT amounts", words(result.out))


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
def test_a_pass_adds_up_the_steps_over_workers_and_a_resume(upheld):
    command = ["run", f"{FILE}:CORRECT", "--runs", "4", "--keep-going", "--results", "results.jsonl", "--accept", "all"]
    first = upheld(*command, "-j", "2")
    assert first.status == 0
    assert "8 steps: a kill at 7 of 7, a lost reply at 6 of 6, a rival call at 6 of 6, a long stall at 6 of 6" in words(
        first.out
    )

    whole = Path("results.jsonl").read_text()
    Path("results.jsonl").write_text("".join(whole.splitlines(keepends=True)[:2]))
    [claim] = json.loads(upheld(*command, "--executor", "inline", "--json").out)["claims"]
    assert Path("results.jsonl").read_text() == whole
    found = {each["name"]: each for each in claim["coverage"]["entries"] if each["kind"] == "step"}
    assert {each["treatment"] for each in found.values()} == {"checked"}
    assert "call: GET /due -> data" in found  # a poll counts only when it finds the call's work
    assert f"tickets.py:{place('retry')}" in found["call: POST /charge-?/claim/?"]["reason"]


@pytest.mark.slow
@pytest.mark.linux("runs simulated services")
@pytest.mark.parametrize(
    ("steps_max", "line"),
    [
        (
            steps.STEPS_MAX,
            "a long stall at 0 of 6 (60 s each); raise --runs for the rest no fault reached call: POST /seat-?",
        ),
        (3, "only the random search ran: the calls have 6 steps, and the limit is 3"),
        (6, "other steps got only the random search: the calls have 8 steps, and the limit is 6"),
    ],
)
def test_a_pass_says_what_was_left_untried(run, monkeypatch, steps_max, line):
    monkeypatch.setattr(steps, "STEPS_MAX", steps_max)
    result = run("CORRECT", "--runs", "1")
    assert (result.status, line in words(result.out)) == (0, True)
