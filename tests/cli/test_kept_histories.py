"""`--histories` keeps the whole history of every run, named after its outcome."""

from __future__ import annotations

import json
from importlib.util import find_spec
from pathlib import Path

import pytest

from upheld import Consistent, Linearizable, Register, on_history, read_history
from upheld.checkers.verdict import all_of
from upheld.claims.check_options import find_check_options
from upheld.harness.campaigns import schedule
from upheld.platforms import shell
from upheld.specs.objects.registry import MODELS

CELL = Path(__file__).resolve().parents[2] / "examples" / "cell.py"
DOCUMENTED = CELL.parents[1] / "tests" / "stored" / "programs" / "documented"
KEEP = ("--histories", "kept")
EVERY_SEED = ("--keep-going", "--no-shrink")
FORGETFUL = ("run", CELL, "--variant", "as-written", "--runs", 4, *EVERY_SEED)
"""It has five histories: those of four seeds, and that of a calibration run that fails."""

EDITED_CLAIMS = """
from dataclasses import replace
from upheld import Anomaly, Refuted, Undecided, Upheld
from upheld.claims.conformance.suite import SuiteClaim
from upheld.usercode.blame import RunKilled

def kill(evidence):
    raise RunKilled("was killed")

def refute(evidence):
    return Refuted(Anomaly("planted", ("It is planted.",)))

def by(checker, **fields):
    return replace(FIRST.by, checker=checker, **fields)

FIRST = CLAIMS[0]
CLAIMS = ({claims},)
"""

needs_dask = pytest.mark.skipif(find_spec("distributed") is None, reason="dask.distributed is not installed")


def read_files(folder="kept"):
    return {path.relative_to(folder): path.read_bytes() for path in Path(folder).glob("*/*")}


def outcome_of(path):
    return Path(path).name.partition("-")[0]


def run_claims(upheld, claims):
    Path("edited.py").write_text(CELL.read_text() + EDITED_CLAIMS.format(claims=claims))
    result = upheld("run", "edited.py", "--runs", 2, *EVERY_SEED, *KEEP, "--json")
    assert result.status != 2, result.err
    return json.loads(result.out)["histories"]


@pytest.mark.slow
def test_check_agrees_with_the_campaign_on_each_of_50_runs(upheld):
    mutant = ("raft-kv", "--mutant", "reads-local-state", "--claim", "raft.linearizable")
    result = upheld("run", *mutant, "--runs", 50, *EVERY_SEED, *KEEP, "--results", "results.jsonl")
    command = shell.split(result.out.splitlines()[-1])
    assert command[3:] == []
    verdicts = []
    for line in map(json.loads, Path("results.jsonl").read_text().splitlines()[1:]):
        (run,) = line["runs"]
        (path,) = Path(command[2]).glob(f"*-seed-{line['seed']}-*")
        verdict = run["judged"]["raft.linearizable"]["verdict"]
        assert outcome_of(path) == verdict
        for options in ([], ["--model", "kv"]):
            assert upheld("check", path, *options).status == {"upheld": 0, "refuted": 1}[verdict]
        assert len(read_history(path).operations) == run["operations"]
        verdicts.append(verdict)
    assert len(verdicts) == 50
    assert set(verdicts) == {"upheld", "refuted"}


@pytest.mark.slow
@pytest.mark.parametrize("executor", ["local", pytest.param("dask", marks=needs_dask)])
@pytest.mark.determinism
def test_files_do_not_depend_on_the_executor(executor, upheld, start):
    process = start(*FORGETFUL, "--histories", "other", "--executor", executor, "--jobs", 2)
    _, error = process.communicate()
    assert process.returncode == 1, error
    upheld(*FORGETFUL, *KEEP)
    assert len(read_files()) == 5
    assert read_files("other") == read_files()


@pytest.mark.slow
def test_second_command_overwrites_and_duplicates_nothing(upheld):
    upheld(*FORGETFUL, *KEEP)
    before = read_files()
    edited = min(before)
    ("kept" / edited).write_bytes(b"mine")
    upheld(*FORGETFUL, *KEEP)
    assert read_files() == before | {edited: b"mine", edited.with_stem(f"{edited.stem}-2"): before[edited]}


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["my $histories", "-h"])
def test_commands_open_the_histories(folder, upheld):
    printed = upheld(*FORGETFUL, f"--histories={folder}").out.splitlines()[-1]
    checked = upheld(*shell.split(printed)[1:])
    assert checked.status == 1
    assert "5 histories" in checked.out
    path = min(Path(folder).absolute().glob("*/refuted-*"))
    assert "write" in upheld("show", path).out
    assert upheld("report", path).status == 0
    assert upheld("convert", path, "copy.edn").status == 0
    assert len(read_history("copy.edn").operations) == len(read_history(path).operations)


@pytest.mark.slow
def test_resumed_campaign_completes_the_folder_and_counts_missing_histories(upheld, monkeypatch):
    monkeypatch.setattr(schedule, "HISTORIES_PER_ROUND", 1)
    results = Path("results.jsonl")
    upheld(*FORGETFUL, "--results", results)
    whole = results.read_bytes()
    results.write_bytes(b"".join(whole.splitlines(keepends=True)[:2]))
    for _ in range(2):
        assert "missing: 1 resumed run;" in upheld(*FORGETFUL, *KEEP, "--results", results).out
        assert len(read_files()) == 4
        assert results.read_bytes() == whole


@pytest.mark.slow
@pytest.mark.parametrize(
    ("claims", "outcome"),
    [
        pytest.param("replace(FIRST, antecedent=lambda _: 0)", "vacuous", id="never at risk"),
        pytest.param(
            "FIRST, replace(FIRST, id='a.b', by=by(lambda _: Undecided('no')))", "undecided", id="one undecided"
        ),
        pytest.param("replace(FIRST, kind='sometimes', by=by(refute))", "witness", id="witness"),
        pytest.param(
            "FIRST, SuiteClaim(id='a.b', statement='', notes=('leads',), by=by(refute))", "upheld", id="not applicable"
        ),
    ],
)
def test_name_has_the_outcome(claims, outcome, upheld):
    run_claims(upheld, claims)
    assert {outcome_of(path) for path in read_files() if "-seed-" in path.name} == {outcome}


@pytest.mark.slow
def test_killed_runs_are_counted_and_have_no_file(upheld):
    (kept,) = run_claims(upheld, "replace(FIRST, by=by(kill))")
    assert kept["missing"]["killed"] >= 2
    assert not read_files()


@pytest.mark.slow
def test_run_groups_with_the_same_seeds_have_their_own_folders(upheld):
    first, second = run_claims(upheld, "FIRST, replace(FIRST, id='a.b', by=by(refute, faults='calm'))")
    assert len(list(Path(first["folder"]).glob("upheld-seed-*"))) == 2
    assert len(list(Path(second["folder"]).glob("refuted-seed-*"))) == 2
    assert list(first["checks"]) == ["cell.linearizable"]
    assert not second["checks"]


@pytest.mark.slow
def test_conform_keeps_seeds_and_saved_failures(upheld):
    store = DOCUMENTED / "unsynced_store.py"
    for source in ("seed", "saved"):
        result = upheld("conform", "linearizable-store", store, "--claim", "linearizable", "-x", "--histories", source)
        assert list(Path(source).glob(f"*/refuted-{source}-*")), result.err
        assert upheld(*shell.split(result.out.splitlines()[-1])[1:]).status == 1


def assert_check_agrees(upheld, *command):
    (kept,) = json.loads(upheld(*command, *EVERY_SEED, *KEEP, "--json").out)["histories"]
    (check,) = kept["checks"].values()
    for outcome, status in (("upheld", 0), ("refuted", 1)):
        paths = Path(kept["folder"]).glob(f"{outcome}-*")
        assert {upheld("check", path, *shell.split(check)[3:]).status for path in paths} == {status}, kept


@pytest.mark.slow
@pytest.mark.linux("simulates a service")
def test_check_agrees_with_the_claim_of_a_service(upheld):
    # Both outcomes are needed. Any power loss refutes this store, but a crash does so only after a truncation.
    assert_check_agrees(upheld, "run", DOCUMENTED / "file_store.py", "--faults", "crash", "--runs", 8)


@pytest.mark.slow
def test_check_agrees_with_the_isolation_claim_of_a_suite(upheld):
    source = (CELL.parent / "suites" / "transactions.py").read_text()
    Path("unsynced.py").write_text(source.replace("out.sync()", "pass"))
    assert_check_agrees(upheld, "run", "unsynced.py@transactions", "--claim", "txn.list_isolation", "--runs", 8)


@pytest.mark.slow
def test_saved_failure_that_no_longer_fails_is_not_named_upheld(start, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    source = (DOCUMENTED / "unsynced_store.py").read_text()
    store = "out.store(message.key, message.value)"
    command = ("conform", "linearizable-store", "store.py", "--claim", "linearizable", "-x", "--executor", "inline")
    Path("store.py").write_text(source)
    start(*command).communicate()
    for outcome, edited in (("vacuous", f"{store}; out.sync()"), ("undecided", "raise RuntimeError")):
        Path("store.py").write_text(source.replace(store, edited))
        start(*command, "--runs", 1, "--histories", outcome).communicate()
        assert {outcome_of(path) for path in Path(outcome).glob("*/*-saved-*")} == {outcome}


@pytest.mark.slow
def test_unwritable_folder_is_an_early_error(upheld):
    Path("kept").write_text("mine")
    result = upheld(*FORGETFUL, *KEEP)
    assert (result.status, result.out) == (2, "")
    assert "cannot keep histories in kept" in result.err


@pytest.mark.slow
def test_failed_write_does_not_lose_the_verdict(upheld):
    Path("kept").mkdir()
    Path("kept/cell-as-written-cell-crashes-cell-linearizable").write_text("mine")
    result = upheld(*FORGETFUL, *KEEP)
    assert result.status == 2
    assert "1 refuted" in result.out
    assert "cannot keep histories in kept" in result.err


@pytest.mark.slow
def test_generate_points_here_if_its_file_is_named_after_a_system(upheld):
    assert "upheld run raft-kv --keep-going --histories" in upheld("generate", "raft-kv").err
    assert Path("raft-kv").is_file()
    assert "--histories" not in upheld("generate", "other").err


@pytest.mark.parametrize(
    ("checker", "expected"),
    [
        pytest.param(on_history(Consistent("causal")), ["--consistency", "causal"], id="consistency model"),
        pytest.param(on_history(Linearizable(Register(7))), None, id="initial value"),
        pytest.param(on_history(Linearizable(Register(), outside="start")), None, id="option"),
        pytest.param(on_history(Linearizable(type("Mine", (Register,), {})())), None, id="subclass"),
        pytest.param(all_of(on_history(Linearizable(Register())), print), None, id="further check"),
    ],
)
def test_check_options_are_given_only_for_the_same_check(checker, expected):
    assert find_check_options(checker) == expected


def test_every_built_in_model_has_check_options():
    for name in MODELS:
        assert find_check_options(on_history(Linearizable(name))) == ["--model", name]


@pytest.mark.slow
def test_outcomes_for_different_claims_do_not_share_a_folder(upheld):
    mutant = ("raft-kv", "--mutant", "reads-local-state", "--runs", 1)
    for claim in ("raft.linearizable", "raft.log_matching"):
        assert f"tested only for {claim}" in upheld("run", *mutant, "--claim", claim, *EVERY_SEED, *KEEP).out
    refuted = {path.parent for path in read_files() if outcome_of(path) == "refuted"}
    others = {path.parent for path in read_files() if outcome_of(path) != "refuted"}
    assert len(refuted) == len(others) == 1
    assert refuted != others
