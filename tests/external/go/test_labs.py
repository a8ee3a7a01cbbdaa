"""`upheld conform raft --bin` on the Raft of `benchmarks/lib/lab_raft`. These tests belong to `tox -e go`."""

import json
import re
import socket
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

import pytest
from lab_raft import BUGS, NO_LOG, NO_PERSISTENCE, NO_SNAPSHOTS, write_lab
from rich.console import Console

from upheld.checkers.verdict import Anomaly, Refuted
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.loading import program_origin, suite_module
from upheld.claims.suite_runs import run_suite
from upheld.harness.campaigns.options import Options
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation, read_plan
from upheld.harness.programs.bridge.pool import forget_programs
from upheld.harness.programs.go.package import GoPackage
from upheld.harness.programs.labs.build import build_lab, is_lab
from upheld.harness.simulator.run import run_plan
from upheld.harness.steps.blocked import describe_blocked
from upheld.harness.steps.simulated import record_steps
from upheld.harness.swarm import generate_plan
from upheld.impl.node import MS, SECOND
from upheld.reports.conformance import render_suite

pytestmark = [pytest.mark.slow, pytest.mark.posix("runs Go nodes with goroutines")]

CONFORM = ("conform", "raft", "--bin", "src/raft", "--jobs", 1)
ALL_FIELDS = "fields read: currentTerm, role, votedFor, log, lastIncludedIndex, lastIncludedTerm=log.0.Term, commitIndex, matchIndex"
SOURCE = Path("src")
NEVER_WINS = ("2*votes > len", "votes > len")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    forget_programs()


def load(folder, *options):
    return suite_module(program_origin(suite_named("raft"), str(folder), lab_options=options)).SYSTEM


def search(*edits):
    origin = program_origin(suite_named("raft"), str(write_lab(SOURCE, *edits)))
    return run_suite(origin, Options(runs=40, exits_first=True, shrinks=False))


def read_files():
    return {path: path.is_file() and path.read_bytes() for path in SOURCE.rglob("*")}


@pytest.mark.parametrize("year", range(2021, 2026))
def test_each_year_is_measured_and_left_unchanged(year):
    folder = write_lab(SOURCE, year=year)
    before = read_files()
    system = load(folder)
    settings = system.variants["reference"].settings
    assert ALL_FIELDS in system.remarks
    assert settings["election_min_ns"] == pytest.approx(300 * MS, rel=0.15)
    assert settings["election_max_ns"] == pytest.approx(600 * MS, rel=0.15)
    assert settings["heartbeat_ns"] == pytest.approx(100 * MS, rel=0.15)
    assert read_files() == before


def test_lab_builds_for_macos(monkeypatch):
    monkeypatch.setenv("GOOS", "darwin")
    monkeypatch.setenv("GOARCH", "arm64")
    folder = write_lab(SOURCE).resolve()
    content = build_lab(folder).read_bytes()
    mach_o_for_arm64 = bytes.fromhex("cffaedfe 0c000001")
    assert content.startswith(mach_o_for_arm64)
    assert b"runtime.upheldPlainHash" in content
    assert b"sim.goroutineStacks" in content


OWN_NO_OP = (
    ("type Entry struct {", "type NoOp struct{ Term int }\nfunc init() { gob.Register(NoOp{}) }\ntype Entry struct {"),
    ("rf.role = leader\n", "rf.role = leader; rf.log = append(rf.log, Entry{rf.currentTerm, NoOp{1}}); rf.persist()\n"),
)
OVERWRITES_VOTE = ("\trf.role = follower\n", "\trf.role, rf.votedFor = follower, rf.me\n")
SAVES_HALFWAY = (
    "rf.currentTerm, rf.votedFor, rf.role = term,",
    "rf.currentTerm = term; rf.persist(); rf.votedFor, rf.role =",
)
WINS_SILENTLY = ("\t}\n\trf.broadcast()\n}", "\t}\n\trf.deadline = time.Now().Add(heartbeat)\n}")


@pytest.mark.parametrize(
    ("year", "edits"),
    [
        pytest.param(2023, (), id="plain"),
        pytest.param(2021, (*OWN_NO_OP, OVERWRITES_VOTE, SAVES_HALFWAY), id="quirks"),
        pytest.param(2023, (WINS_SILENTLY, SAVES_HALFWAY), id="late first heartbeat"),
    ],
)
def test_correct_solution_is_upheld(upheld, year, edits):
    write_lab(SOURCE, *edits, year=year)
    result = upheld(*CONFORM, "--seed", 0, "--runs", 8, "-x")
    assert result.status == 0, result.out
    assert "not applicable" not in result.out


def test_log_is_not_read_when_only_the_snapshot_is_saved(upheld):
    trim = "rf.log, rf.lastIncludedIndex, rf.snapshot = kept"
    write_lab(
        SOURCE, (trim, f"rf.lastIncludedIndex = index; rf.persister.Save(rf.persister.ReadRaftState(), data); {trim}")
    )
    result = upheld(*CONFORM, "--seed", 0, "--runs", 3, "--faults", "partition", "--claim", "leader_append_only", "-x")
    assert result.status == 0, result.out + result.err


@pytest.mark.parametrize(
    ("bug", "claims"),
    [
        ("forgets its vote", "remembers_votes"),
        ("votes for a stale log", "leader_completeness"),
        ("truncates on an old call", "committed_stays|committed_on_majority|no_exceptions"),
        ("commits an earlier term", "commits_in_own_term"),
        ("does not save new entries", "committed_stays|committed_on_majority"),
        ("keeps a conflicting suffix", "log_matching"),
    ],
)
def test_planted_bug_is_found(bug, claims):
    result = search(BUGS[bug])
    assert re.search(claims, result.failures[0].claim)


def test_failure_says_if_only_an_invariant_was_broken():
    origin = program_origin(suite_named("raft"), str(write_lab(SOURCE, BUGS["commits an earlier term"])))
    console = Console(record=True)
    console.print(render_suite(run_suite(origin, Options(exits_first=True, shrinks=False))))
    assert "only an invariant was broken" in console.export_text()


def test_failure_replays_30_times(upheld):
    folder = write_lab(SOURCE, BUGS["forgets its vote"])
    result = upheld(*CONFORM, "--seed", 0, "-x", "--lab", "heartbeat=110ms")
    assert "Clients saw harm: raft.linearizable" in result.out
    (path,) = Path().rglob("plan.json")
    plan, system = read_plan(path), load(folder)
    assert plan.settings["heartbeat_ns"] == 110 * MS
    assert [run_plan(plan, system).digest for _ in range(30)] == [plan.expect.digest] * 30
    assert upheld("replay", path).status == 1


@pytest.mark.parametrize(
    ("edits", "tested", "untested"),
    [
        pytest.param((NO_LOG, NO_PERSISTENCE), "raft.election_safety", "raft.linearizable", id="A"),
        pytest.param((NO_PERSISTENCE, NO_SNAPSHOTS), "raft.log_matching", "raft.durable", id="B"),
        pytest.param((NO_SNAPSHOTS,), "raft.durable", "raft.snapshots", id="C"),
    ],
)
def test_unfinished_lab_gets_verdicts_on_what_it_has(upheld, edits, tested, untested):
    write_lab(SOURCE, *edits)
    faults = "partition" if NO_PERSISTENCE in edits else "crash"
    result = json.loads(upheld(*CONFORM, "--seed", 0, "--runs", 5, "--faults", faults, "--json").out)
    assert result["verdict"] == "upheld", [(each["id"], each["reason"]) for each in result["claims"]]
    assert tested in result["tiers"]
    assert "yet (part" in next(each["reason"] for each in result["not_applicable"] if each["id"] == untested)


@pytest.mark.parametrize(
    "edit",
    [
        pytest.param(("buffer.Bytes(), rf.snapshot", "buffer.Bytes(), nil"), id="saves no snapshot"),
        pytest.param(("buffer.Bytes(), rf.snapshot", "nil, nil"), id="saves an empty state"),
        pytest.param(NEVER_WINS, id="elects no leader"),
    ],
)
def test_broken_part_is_not_taken_for_unfinished(edit):
    result = search(edit)
    assert result.verdict == "refuted"
    assert "unfinished" not in str(result.remarks)


def test_misleading_field_is_rejected_and_the_user_names_another(upheld):
    folder = write_lab(SOURCE, ("currentTerm", "epoch"), ("type Raft struct {", "type Raft struct { currentTerm int"))
    result = upheld(*CONFORM, "--seed", 0, "--runs", 2, "--faults", "crash")
    assert result.status == 0, result.out
    assert "currentTerm does not agree with GetState" in result.out
    assert ALL_FIELDS.replace("currentTerm", "currentTerm=epoch") in load(folder, "currentTerm=epoch").remarks


@pytest.mark.parametrize(
    "edit",
    [
        pytest.param(("10 * time.Millisecond", "TesterLimit * time.Millisecond"), id="uses the tester's constant"),
        pytest.param(("time.Sleep(tick)", ""), id="spins"),
        pytest.param(
            ("votes := 0", "votes := 0\nfor i := 0; i < 300; i++ {\nj := i\n\tfor j > 0 {\nj--\n}}"), id="nested loops"
        ),
    ],
)
def test_unusual_solution_runs(edit):
    assert ALL_FIELDS in load(write_lab(SOURCE, edit)).remarks


@pytest.mark.parametrize(
    ("edits", "option", "message"),
    [
        ((), "heartbeat", "write NAME=VALUE"),
        ((), "heartbeat=100", "is not a duration"),
        ((), "hartbeat=1s", "heartbeat"),
        ((), "role=rolle", "rolle"),
        ((("go rf.watchDeadline()", ""),), "role=role", "implement elections"),
        ((NO_LOG, NEVER_WINS), "role=role", "no leader among"),
        ((NO_LOG, ("else if isDue {", "else if isDue && rf.currentTerm == 0 {")), "role=role", "no new leader"),
        ((("rf.restore()", "restore()"),), "role=role", "undefined: restore"),
    ],
)
def test_bad_input_is_explained(upheld, edits, option, message):
    write_lab(SOURCE, *edits)
    result = upheld(*CONFORM, "--lab", option)
    assert result.status == 2
    assert message in result.err


def test_program_beside_a_solution_is_not_a_lab():
    folder = write_lab(SOURCE)
    program = folder / "adapter.go"
    program.write_text("//go:build ignore\n\npackage main\n")
    (folder / "vendored.go").mkdir()
    assert is_lab(GoPackage(folder, (".",)))
    assert not is_lab(GoPackage(folder, (str(program),)))
    program.write_text("package main\n")
    assert not is_lab(GoPackage(folder, (".",)))


@pytest.mark.parametrize("index", ["-1", "rf.lastIndex() - 1"])
def test_wrong_index_from_start_is_found(index):
    result = search(("return rf.lastIndex(), rf.currentTerm", f"return {index}, rf.currentTerm"))
    assert "Start returned the index" in str(result.failures[0])


@pytest.mark.parametrize(("flag", "reads_votes"), [("PreVote", True), ("Trial", False)])
def test_pre_vote_is_not_taken_for_a_vote(flag, reads_votes):
    ask = """func (rf *Raft) askFirst() {
        rf.postponeElection()
        for peer := range rf.peers {
            if peer != rf.me {
                rf.call(peer, "RequestVote", &VoteArgs{Term: rf.currentTerm + 1, FLAG: true}, func(Reply) { rf.campaign() })
            }
        }
    }"""
    folder = write_lab(
        SOURCE,
        ("\t\t\trf.campaign()", "rf.askFirst()"),
        ("LastIndex, LastTerm int }", f"LastIndex, LastTerm int; FLAG bool }}\n{ask}"),
        ("rf.entry(rf.lastIndex()).Term}", "rf.entry(rf.lastIndex()).Term, false}"),
        ("rf.observeTerm(args.Term)", "if args.FLAG { reply.OK = true; return }; rf.observeTerm(args.Term)"),
        ("FLAG", flag),
    )
    assert (ALL_FIELDS if reads_votes else ALL_FIELDS.replace(" votedFor,", "")) in load(folder).remarks


def test_snapshot_index_is_found_by_its_values():
    assert "lastIncludedIndex=cutIdx" in str(load(write_lab(SOURCE, ("lastIncludedIndex", "cutIdx"))).remarks)


def test_solution_with_a_pprof_listener_runs():
    with socket.create_server(("127.0.0.1", 0)) as taken:
        serve = (
            f'func init() {{ go func() {{ panic(http.ListenAndServe("127.0.0.1:{taken.getsockname()[1]}", nil)) }}() }}'
        )
        imports = ('"sync"', '"sync"\n"net/http"\n_ "net/http/pprof"')
        assert ALL_FIELDS in load(write_lab(SOURCE, imports, ("type Entry ", f"{serve}\ntype Entry "))).remarks


# --- explanations

SEEDS_FROM_CLOCK = ("type Entry struct {", "func init() { rand.Seed(time.Now().Unix()) }\ntype Entry struct {")
LOCKS_TWICE = ("\tif index > rf.lastIncludedIndex {\n", "\tif index > rf.lastIncludedIndex {\n\t\trf.GetState()\n")


def line_of(folder, text):
    lines = (folder / "raft.go").read_text().split("\n")
    return next(number for number, line in enumerate(lines, 1) if text in line)


def run_writes(system, seed=0, *, independent_snapshots=False):
    """Run three nodes with snapshots and a crash, for long enough that they collect garbage."""
    drawn = generate_plan(system, workload="key-value", profile="calm", nodes=3, seed=seed)
    plan = Plan(
        system=system.name,
        seed=seed,
        settings={**drawn.settings, "snapshot_every": 4, "independent_snapshots": independent_snapshots},
        operations=tuple(PlannedOperation(n % 3, SECOND + n * 40 * MS, "put", "k", n, "n1") for n in range(50)),
        faults=(Fault(fault="crash", at_ns=2 * SECOND, undo_after_ns=100 * MS, nodes=("n2",)),),
        phases=Phases(*[4 * SECOND] * 4),
    )
    return run_plan(plan, system)


@pytest.mark.parametrize("is_independent", [False, True])
def test_nodes_take_snapshots_at_their_own_indices_only_with_the_setting(is_independent):
    check = 'if index%4 != 0 { panic("own index") }\n'
    system = load(write_lab(SOURCE, (LOCKS_TWICE[0], check + LOCKS_TWICE[0])))
    run = run_writes(system, independent_snapshots=is_independent)
    assert any("own index" in finding for finding in run.findings) == is_independent


def test_steps_have_the_lines_of_the_solution_and_the_digest_of_the_run():
    folder = write_lab(SOURCE)
    system = load(folder)
    records = [record_steps(run_writes(system, seed), system, {}) for seed in range(2)]
    assert [record.limitation for record in records] == ["", ""]  # it would say that a digest differs
    assert {function.file for record in records for function in record.functions} == {"raft.go"}

    record = records[0]
    sources = defaultdict(set)
    for effect in (effect for step in record.steps if step.node.startswith("n") for effect in step.effects):
        if effect.kind == "store" and effect.name == "state":
            sources["save"].add(record.source(effect.line))
            sources["caller"].add(record.source(effect.callers[0]).partition(" //")[0])
        elif effect.kind == "send" and effect.name.startswith("n"):
            sources[record.messages[effect.message].kind].add(record.source(effect.line))
    assert sources["save"] == {"rf.persister.Save(buffer.Bytes(), rf.snapshot)"}
    assert sources["caller"] == {"rf.persist()"}
    assert sources["RequestVote"] == {'if !rf.peers[peer].Call("Raft."+method, args, &reply) {'}
    assert sources["RequestVoteReply"] == {"func (rf *Raft) RequestVote(args *VoteArgs, reply *Reply) {"}


def test_deadlock_is_listed_first_and_only_for_liveness():
    folder = write_lab(SOURCE, LOCKS_TWICE)
    system = load(folder)
    run = run_writes(system)
    first = describe_blocked(run, system, Refuted(Anomaly("late", "text")))[1]
    assert "waits for a lock" in first
    assert f"< Raft.Snapshot raft.go:{line_of(folder, 'rf.GetState()')}" in first
    assert describe_blocked(run, system, Refuted(Anomaly("stale-read", "text"))) == []


def test_compile_error_names_the_solution(upheld):
    folder = write_lab(SOURCE, ("rf.lastApplied++", "rf.lastAplied++"))
    assert f" ./raft.go:{line_of(folder, 'lastAplied')}:" in upheld(*CONFORM).err


def test_generator_that_is_seeded_from_the_clock_spoils_neither_measurements_nor_runs():
    system = load(write_lab(SOURCE, SEEDS_FROM_CLOCK))
    assert ALL_FIELDS in system.remarks
    assert system.variants["reference"].settings["heartbeat_ns"] == pytest.approx(100 * MS, rel=0.15)
    assert run_writes(system).evidence.trace.of_kind("applied")


def test_other_processes_do_not_measure_again(tmp_path):
    """Each process of a probe run leaves a line in a file."""
    log = tmp_path / "probes.txt"
    count = f"""var isProbe bool
        if sim.Setting("lab_probe", &isProbe) {{
            file, _ := os.OpenFile({json.dumps(str(log))}, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
            file.WriteString("started\\n")
        }}
        rf.restore()"""
    write_lab(SOURCE, ('"sync"', '"sync"\n"os"\n"upheld/sim"'), ("rf.restore()", count))
    options = "--claim no_exceptions --faults calm --nodes 3 --runs 1 --accept all --executor local"
    done = subprocess.run([sys.executable, "-m", "upheld", *map(str, CONFORM), *options.split()], check=False)
    assert done.returncode == 0
    assert len(log.read_text().splitlines()) == 5 + 3 + 3  # the nodes of the three probes
