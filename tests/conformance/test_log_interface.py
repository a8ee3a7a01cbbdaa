"""The log interface upholds correct cores of every kind, refutes planted bugs, and rejects invalid effects."""

from __future__ import annotations

import json
import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import log_cores
import pytest
from msgspec.structs import replace

from upheld.checkers.consensus.reported_state import CommittedStays, MatchIsHeld, TermGrows
from upheld.checkers.verdict import Refuted, Upheld, Verdict
from upheld.claims.conformance.exceptions import with_exception_claim
from upheld.claims.conformance.raft import build
from upheld.conformance import MS, Implementation, LogCore
from upheld.harness.campaigns.notes import recorded_kinds
from upheld.harness.plan import Fault, Occurrence, Phases, Plan
from upheld.harness.programs.bridge.pool import forget_programs
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.errors import UsageError
from upheld.histories.trace import Note, Trace
from upheld.platforms import shell
from upheld.testing.conforming import Conform

HERE = Path(__file__).parent
INVARIANTS = {"term_grows", "match_is_held", "committed_stays"}
EMPTY = {"term": 0, "vote": None, "entries": [], "commit": 0}


def check(core: str, seed: int, *, only: str = "", nodes: int | None = 3) -> dict[str, Verdict]:
    """Return the verdicts of one run, for the claims whose notes it has."""
    system, claims = build("tested", Implementation(getattr(log_cores, core), features=["snapshots"]))
    plan = generate_plan(system, seed=seed, nodes=nodes, workload="key-value", profile=claims[0].by.faults)
    evidence = run_plan(plan, system).evidence
    kinds = set(recorded_kinds(evidence.trace))
    return {
        claim.id.partition(".")[2]: claim.by.checker(evidence)
        for claim in with_exception_claim(claims)
        if claim.id.endswith(only) and not claim.not_applicable and kinds.issuperset(claim.notes)
    }


def having(kind: type, verdicts: dict[str, Verdict]) -> set[str]:
    return {name for name, verdict in verdicts.items() if isinstance(verdict, kind)}


CORRECT = {
    "Raft": INVARIANTS,
    "Diskless": INVARIANTS,
    "Bootstrapped": INVARIANTS,
    "SavesTermLate": INVARIANTS,
    "CommitFalls": INVARIANTS,
    "Asynchronous": INVARIANTS,
    "RollsBack": INVARIANTS,
    "ReportsRole": {"term_grows"},
    "Silent": set(),
}


@pytest.mark.sampled
@pytest.mark.parametrize("core", CORRECT)
def test_a_correct_core_is_upheld_on_what_it_reports(core):
    verdicts = check(core, 3)
    assert not having(Refuted, verdicts)
    assert having(Upheld, verdicts) >= {"linearizable", "available_with_majority", "apply_in_order"}
    assert having(Upheld, verdicts) & INVARIANTS == CORRECT[core]


def test_the_claims_about_logs_apply_although_no_snapshot_is_installed():
    assert having(Upheld, check("NeverCompacts", 3)) >= {"log_matching", "commits_in_own_term", "agreement"}


@pytest.mark.parametrize("core", [log_cores.AppliesBeforeItReports, log_cores.RefusesWhatIsLeft])
def test_no_reply_precedes_the_sync_that_upheld_makes_for_a_core(core):
    system, claims = build("tested", Implementation(core))
    plan = generate_plan(system, seed=1, nodes=1, workload="key-value", profile="calm")
    crashes = tuple(Fault(fault="crash", on=Occurrence("n1", "store", k), undo_after_ns=0) for k in range(8, 80, 7))
    run = run_plan(replace(plan, faults=crashes), system)
    (linearizable,) = (claim for claim in claims if claim.id.endswith(".linearizable"))
    assert run.fired["crash"] > 3
    assert isinstance(linearizable.by.checker(run.evidence), Upheld)


@pytest.mark.slow
@pytest.mark.parametrize("core", CORRECT)
def test_no_kind_of_plan_refutes_a_correct_core(core):
    for seed in range(1, 9):
        assert not having(Refuted, check(core, seed, nodes=None)), seed


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("core", "seed", "claim", "kind"),
    [
        ("AdoptsOldTerms", 0, "term_grows", "term-fell"),
        ("SavesTermOnlyWithVote", 0, "term_grows", "term-forgotten"),
        ("MatchesOwnLog", 0, "match_is_held", "match-too-high"),
        ("TruncatesAlways", 3, "committed_stays", "committed-entry-changed"),
        ("InstallsStaleSnapshots", 45, "committed_stays", "committed-entry-changed"),
        ("ForgetsVote", 0, "remembers_votes", "vote-forgotten"),
        ("ForgetsEntries", 0, "durable", "lost-write"),
        ("ReadsLocally", 0, "linearizable", "not-linearizable"),
        ("KeepsOldData", 3, "apply_in_order", "gap"),
        ("CutsSnapshots", 3, "no_exceptions", "exception"),
        ("SkipsSnapshots", 0, "apply_in_order", "gap"),
        ("AppliesTwice", 0, "apply_in_order", "applied-twice"),
    ],
)
def test_a_planted_bug_is_refuted(core, seed, claim, kind):
    assert check(core, seed, only=claim)[claim].anomaly.kind == kind


def test_the_jobs_that_upheld_does_are_not_claimed_for_the_core():
    _, claims = build("tested", Implementation(log_cores.Diskless))
    tested = {claim.id.partition(".")[2] for claim in claims if not claim.not_applicable}
    assert not tested & {"validity", "leader_only_writes", "apply_in_order", "remembers_votes"}


def trace_of(**scripts: list[Any]) -> Trace:
    """Return the notes of cores that make one report or call per millisecond. They restart at 50 ms with empty disks."""

    class Scripted(LogCore):
        persists = True

        def on_start(self, out):
            out.report(**EMPTY)
            out.set_timer("next", MS)

        def on_timer(self, name, out):
            if script := scripts.get(self.context.id):
                step = script.pop(0)
                step(out) if callable(step) else out.report(**step)
                out.set_timer("next", MS)

    system, _ = build("tested", Implementation(Scripted))
    restart = Fault(fault="crash", at_ns=50 * MS, undo_after_ns=0, nodes=("n1", "n2"))
    return run_plan(Plan(system="tested", faults=(restart,), phases=Phases(*[99 * MS] * 4)), system).evidence.trace


def send(out):
    out.send("n2", log_cores.EXAMPLE.Vote(1))


@pytest.mark.parametrize("to", ["n9", 2])
def test_a_send_to_a_wrong_address_is_located_at_the_line_of_the_core(to):
    class Misaddressing(LogCore):
        def on_restore(self, saved):
            pass

        def on_start(self, out):
            out.report(**EMPTY)
            out.send(to, log_cores.EXAMPLE.Vote(1))

    system, _ = build("tested", Implementation(Misaddressing))
    run = run_plan(Plan(system="tested", phases=Phases(*[MS] * 4)), system)
    assert run.errors[0].location == f"test_log_interface.py:{Misaddressing.on_start.__code__.co_firstlineno + 2}"


TWO = {"term": 1, "entries": [(1, None), (1, None)]}
DROP_SECOND = {"first_index": 2, "entries": []}
STALE = {"snapshot": (1, 1, ""), "entries": []}
CONFLICT = {"snapshot": (2, 2, "")}
MATCH_TWO = [{}, {}, {**TWO, "leader": "n1", "match": {"n1": 9, "n2": 2}}]


@pytest.mark.parametrize(
    ("checker", "n1", "n2", "expected"),
    [
        pytest.param(TermGrows, [{"term": 1}, send], [], Upheld, id="a crash undoes an idle term"),
        pytest.param(TermGrows, [{"term": 1, "vote": "n2"}], [], Upheld, id="a crash undoes an unsent vote"),
        pytest.param(TermGrows, [{"term": 1, "vote": "n2"}, send], [], Refuted, id="a crash undoes a sent vote"),
        pytest.param(TermGrows, [TWO, send], [], Refuted, id="a crash undoes the term of a reply"),
        pytest.param(MatchIsHeld, MATCH_TWO, [TWO, DROP_SECOND], Upheld, id="the follower held the entry earlier"),
        pytest.param(MatchIsHeld, MATCH_TWO, [{"snapshot": (2, 1, "")}], Upheld, id="a snapshot holds the entry"),
        pytest.param(MatchIsHeld, MATCH_TWO, [{}, {}, {}, TWO], Refuted, id="the follower gets the entry later"),
        pytest.param(CommittedStays, [TWO, {"commit": 2}, {"commit": 1}, TWO], [], Upheld, id="the commit falls"),
        pytest.param(CommittedStays, [TWO, {"commit": 1}, DROP_SECOND], [], Upheld, id="an open entry goes"),
        pytest.param(
            CommittedStays, [TWO, {"commit": 2}, {"commit": 1}, DROP_SECOND], [], Refuted, id="a committed one goes"
        ),
        pytest.param(CommittedStays, [{"snapshot": (2, 1, "")}, STALE], [], Refuted, id="the snapshot falls"),
        pytest.param(CommittedStays, [TWO, {"commit": 2}, STALE], [], Refuted, id="a stale snapshot empties the log"),
        pytest.param(CommittedStays, [TWO, {"commit": 2}, CONFLICT], [], Refuted, id="a snapshot replaces a commit"),
        pytest.param(CommittedStays, [TWO, {"commit": 1}, CONFLICT], [], Upheld, id="a snapshot repairs the log"),
        pytest.param(
            CommittedStays, [{"snapshot": (2, 1, "")}, {**STALE, **TWO}], [], Upheld, id="entries make up for it"
        ),
    ],
)
def test_the_limits_of_the_invariants(checker, n1, n2, expected):
    assert isinstance(checker().check(trace_of(n1=list(n1), n2=list(n2))), expected)


def test_a_suffix_and_a_whole_log_give_the_same_notes():
    def notes(report: dict[str, Any]) -> list[Note]:
        return list(trace_of(n1=[TWO, report]).of_kind("appended", "truncated"))

    suffix = notes({"first_index": 2, "entries": [(2, "")]})
    assert suffix == notes({"first_index": 0, "entries": [(0, None), (1, None), (2, None)]})
    assert [note.facts for note in suffix[2:]] == [(2,), (2, 2, None)]


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ({"comit": 1}, "unknown field `comit`"),
        ({"term": "1"}, r"got `str` - at `\$.term`"),
        ({"commit": -1}, ">= 0"),
        ({"entries": [1]}, r"entries\[0\]"),
        ({"first_index": 3, "entries": []}, "the log ends at index 0"),
        ({"first_index": 1}, "needs `entries`"),
        ({"snapshot": (1, 1)}, "lacks its data"),
        ({"leader": "2"}, "not the address of a node"),
        ({"match": {"0": 1}}, "not the address of a node"),
        (lambda out: out.apply(1, None), "needs `applies`"),
        (lambda out: out.readable(1, "context"), r"readable\(context, index\) is invalid"),
    ],
)
def test_an_invalid_effect_is_a_usage_error(step, message):
    with pytest.raises(UsageError, match=message):
        trace_of(n1=[step])


def test_a_core_that_would_never_tick_is_a_usage_error():
    class Ticking(LogCore):
        def on_tick(self, out):
            pass

    build("tested", Implementation(Ticking, settings={"tick_ns": 10 * MS}))
    with pytest.raises(UsageError, match="would get no ticks"):
        build("tested", Implementation(Ticking))


def test_damage_to_the_state_that_upheld_saved_is_not_blamed_on_the_core():
    system, _ = build("tested", Implementation(log_cores.Diskless))
    rot = Fault(fault="rot", at_ns=0, nodes=("n1",), rate=1.0)
    restart = Fault(fault="crash", at_ns=500 * MS, undo_after_ns=0, nodes=("n1",))
    with pytest.raises(UsageError, match="need `persists`"):
        run_plan(Plan(system="tested", faults=(rot, restart), phases=Phases(*[600 * MS] * 4)), system)


# --- the command

PROGRAM = """
from host import serve

class Single:
    def __init__(self, start):
        self.log, self.term = start["saved"]["entries"], start["saved"]["term"] + 1
    def on_start(self, out):
        out.append(["report", dict(term=self.term, vote="n1", leader="n1", entries=self.log, commit=len(self.log))])
    def on_propose(self, event, out):
        self.log.append([self.term, event["command"]])
        out.append(["report", dict(first_index=len(self.log), entries=self.log[-1:], commit=len(self.log))])

serve(Single, log={}, sizes=[1], remarks=["a cluster of one"])
"""


@pytest.fixture
def conform(upheld, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    def run(program: str, *options: str) -> Any:
        Path("single.py").write_text(program)
        command = shell.join([sys.executable, "-E", "-S", "single.py"])
        return upheld("conform", "raft", "--bin", command, "--runs", "2", "--faults", "crash", *options)

    monkeypatch.chdir(tmp_path)
    shutil.copy(HERE.parents[1] / "examples" / "hosts" / "python" / "host.py", tmp_path)
    yield run
    forget_programs()


@pytest.mark.slow
def test_the_verdict_says_that_upheld_persisted(conform):
    result = conform(PROGRAM, "--claim", "durable")
    assert result.status == 0, result.out
    assert "a cluster of one\npersistence was not tested" in result.out


def test_a_malformed_report_of_a_program_has_status_2(conform):
    result = conform(PROGRAM.replace("vote=", "voted="))
    assert result.status == 2
    assert "unknown field `voted`" in result.err


@pytest.mark.slow
def test_claims_without_their_fields_do_not_apply(upheld):
    core = f"{HERE / 'log_cores.py'}:ReportsRole"
    result = json.loads(upheld("conform", "raft", core, "--runs", "2", "--faults", "crash", "--json").out)
    assert result["verdict"] == "upheld"
    reasons = {each["id"]: each["reason"] for each in result["not_applicable"]}
    assert reasons["raft.elected_by_majority"] == "it needs reports with `term`, `vote`"
    assert reasons["raft.committed_stays"] == "it needs reports with `entries`, `commit`"


@pytest.mark.slow
def test_the_fixture_takes_a_core_and_its_mutants(tmp_path, monkeypatch):
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 10)
    fixture, quick = Conform(log_cores, tmp_path, 0, 3), {"nodes": 3, "faults": "crash", "claims": "remembers_votes"}
    assert fixture("raft", log_cores.SavesTermLate, **quick).verdict == "upheld"
    with pytest.raises(pytest.fail.Exception, match="restarts without its vote"):
        fixture("raft", log_cores.WITH_MUTANT, mutant="forgets-vote", **quick)


@pytest.mark.slow
def test_the_debugger_shows_the_faulty_step(conform, upheld, monkeypatch):
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 10)
    assert conform(PROGRAM.replace("first_index=", "term=0, first_index="), "--claim", "term_grows").status == 1
    assert "reported['term']: 1 -> 0" in upheld("show", "latest", "--all").out


@pytest.mark.slow
def test_only_the_effects_of_the_core_have_its_lines(upheld, tmp_path):
    tutorial = (Path(__file__).parents[2] / "docs" / "tutorial.md").read_text()
    core = tmp_path / "election.py"
    core.write_text(tutorial.partition('title="election.py"\n')[2].partition("```")[0])
    assert upheld("conform", "raft", core, "--claim", "election_safety", "-x", "--store", tmp_path).status == 1
    run_name = next(tmp_path.glob("election-as-raft/reference-raft.*")).name
    lines = upheld("show", run_name, "--all", "--store", tmp_path).out
    send = core.read_text().partition("out.send(")[0].count("\n") + 1
    assert set(re.findall(r"sends to .* election.py:(\d+)", lines)) == {str(send)}
    assert "notes restored" in lines
    assert not re.search(r"(notes restored|reported\[).*election.py", lines)
