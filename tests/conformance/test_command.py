"""`upheld conform`, the `conform` fixture, and arguments that must not be ignored."""

import json
import re
import shlex
import sys
from pathlib import Path
from types import ModuleType

import pytest

from upheld.claims.conformance.catalog import all_suites
from upheld.claims.conformance.loading import skeleton_hint
from upheld.cli.output import Output
from upheld.conformance import Implementation
from upheld.harness.campaigns import explainer
from upheld.testing.conforming import Conform
from upheld.usercode.blame import RunKilled

ROOT = Path(__file__).resolve().parents[2]
SINGLE = """
from upheld.conformance import Get, Put, RaftNotes, Result


class Single:
    def __init__(self, context):
        self.values = dict(context.stored)

    def on_start(self, out):
        pass

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        if isinstance(message, Put):
            self.write(message.key, message.value, out)
        out.send(sender, Result(message.msg_id, self.values.get(message.key)))

    def write(self, key, value, out):
        self.values[key] = value
        out.store(key, value)
        out.sync()
"""
VARIANTS = """
import single
from upheld.conformance import RaftNotes


class Volatile(single.Single):
    def write(self, key, value, out):
        self.values[key] = value


class Raising(single.Single):
    def write(self, key, value, out):
        raise KeyError("no room")


class Noting(single.Single):
    def on_start(self, out):
        RaftNotes(out).leads(1)
"""
QUICK = ("--nodes", "1", "--runs", "4", "--faults", "crash")


@pytest.fixture(autouse=True)
def _files(tmp_path):
    (tmp_path / "single.py").write_text(SINGLE)
    (tmp_path / "variants.py").write_text(VARIANTS)
    yield
    sys.modules.pop("single", None)


def test_nodes_without_notes_pass_and_are_told_what_would_enable_the_rest(upheld):
    result = upheld("conform", "raft", "single.py", *QUICK, "--json")
    printed = json.loads(result.out)
    assert (result.status, printed["verdict"]) == (0, "upheld")
    assert set(printed["tiers"].values()) == {"black-box"}
    reasons = {each["id"]: each["reason"] for each in printed["not_applicable"]}
    assert "`leads`" in reasons["raft.election_safety"]
    assert '"snapshots"' in reasons["raft.snapshots"]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "lacking"), [("PAPER", []), ("NOTES_LESS", ["raft.catches_up"])])
def test_the_white_box_tier_passes_without_optional_notes(upheld, name, lacking):
    source = f"{Path(__file__).with_name('paper_raft.py')}:{name}"
    options = ("--tier", "white-box", "--nodes", "3", "--runs", "2", "--faults", "crash", "--json")
    printed = json.loads(upheld("conform", "raft", source, *options).out)
    assert printed["verdict"] == "upheld"
    without_notes = [each["id"] for each in printed["not_applicable"] if each["missing_notes"]]
    assert without_notes == ["consensus.validity", "raft.leader_only_writes", *lacking]


@pytest.mark.parametrize("option", [("--tier", "white-box"), ("--claim", "election_safety"), ("--claim", "snapshots")])
def test_asking_for_a_claim_that_does_not_apply_is_no_pass(upheld, option):
    result = upheld("conform", "raft", "single.py", *QUICK, *option)
    assert result.status == 3
    assert "not applicable" in result.out


@pytest.mark.slow
def test_one_note_enables_only_the_claims_that_need_no_other(upheld):
    printed = json.loads(upheld("conform", "raft", "variants.py:Noting", *QUICK, "--json", "--runs", "1").out)
    assert [name for name, tier in printed["tiers"].items() if tier == "white-box"] == [
        "raft.election_safety",
        "raft.reelection",
    ]


@pytest.mark.slow
def test_a_failure_replays_from_another_directory(upheld, tmp_path, monkeypatch):
    result = upheld("conform", "raft", "variants.py:Volatile", *QUICK, "--json")
    first = json.loads(result.out)["claims"][0]
    assert (result.status, first["id"]) == (1, "raft.linearizable")
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(tmp_path / "elsewhere")
    assert upheld("replay", first["plan"]).status == 1


@pytest.mark.slow
def test_the_first_failure_can_be_replayed_while_the_suite_goes_on(upheld, monkeypatch):
    def replay_words(message):
        return shlex.split(re.search(r"upheld replay .*", message)[0])

    def interrupt_at_the_command(output, message):
        notes.append(message)
        if "upheld replay" in message:
            assert Path(replay_words(message)[-1], "plan.json").is_file()
            raise KeyboardInterrupt

    notes = []
    monkeypatch.setattr(Output, "print_note", interrupt_at_the_command)
    result = upheld("conform", "raft", "variants.py:Volatile", *QUICK, "--runs", "1000", "--details")
    assert (result.status, " was refuted in run " in notes[0]) == (130, True)
    assert re.search(
        r"^\? raft\..*: .*the test was interrupted", " ".join(result.out.split()).replace(" ? ", "\n? "), re.MULTILINE
    )
    assert upheld(*replay_words(notes[1])[1:]).status == 1


@pytest.mark.slow
def test_an_exception_is_explained_before_the_failures_that_it_causes(upheld):
    result = upheld("conform", "raft", "variants.py:Raising", *QUICK)
    assert result.status == 1
    assert "failure 1: no_exceptions:KeyError:variants.py:13" in result.out.splitlines()[1]
    assert "no room" in result.out


@pytest.mark.slow
def test_run_takes_an_implementation_with_its_suite(upheld):
    result = upheld("run", "variants.py:Volatile@raft", "--nodes", "1", "--faults", "crash", "--runs", "20")
    assert result.status == 1
    assert "not applicable: " in result.err


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("conform single.py", "name a suite before the file"),
        ("conform rafts single.py", "raft"),
        ("conform raft", "examples/suites/raft.py"),
        ("conform raft single.py --reference", "not both"),
        ("conform raft missing.py", "no such file"),
        ("conform raft variants.py", "variants.py:Volatile"),
        ("conform raft single.py:Get", "Get is not one"),
        ("conform crdt-set single.py", "defines no implementation"),
        ("conform raft single.py --claim nothing", "raft.durable"),
        ("conform raft single.py --tier gray", "black-box"),
        ("conform raft single.py --claim durable --skip durable", "leave it out"),
        ("run single.py", "upheld conform SUITE single.py"),
        ("run raft-kv single.py", "upheld conform SUITE single.py"),
        ("run raft-kv --variant single.py", "upheld conform SUITE single.py"),
        ("run raft-kv --mutant=single.py", "upheld conform SUITE single.py"),
        ("verify raft-kv single.py", "upheld conform SUITE single.py"),
        ("run chat --claim chat.causal_order --claim raft.durable", "raft.durable does not apply"),
        ("verify chat raft.refines --variant as-written", "no claim of raft.refines applies"),
        (
            "run single.py@raft --nodes 1 --claim raft.durable --claim raft.snapshots",
            "raft.snapshots is not applicable",
        ),
        ("run single.py@raft --nodes 1 --claim snapshots", "raft.snapshots is not applicable"),
        ("run single.py@raft --claim *", "'*' is ambiguous; pass one of raft."),
        ("list systems nonsense", "no system or module 'nonsense'"),
        ("list models single.py", "takes no further arguments"),
    ],
)
def test_misuse_is_refused_with_the_next_step(upheld, command, message):
    result = upheld(*command.split())
    assert result.status == 2
    assert message in result.err


def test_a_file_without_claims_is_not_passed_over(upheld):
    source = (ROOT / "examples" / "my_kv.py").read_text()
    Path("silent.py").write_text(f"{source}\ndel CLAIMS\n")
    result = upheld("verify", "chat.no_duplicates", "silent.py")
    assert result.status == 2
    assert "silent.py has no claims" in result.err


def test_replay_refuses_a_module_that_is_about_another_system(upheld):
    plan = next((ROOT / "histories" / "corpus" / "chat").rglob("*.plan.json"))
    result = upheld("replay", plan, ROOT / "examples" / "my_kv.py")
    assert result.status == 2
    assert "does not define" in result.err


@pytest.mark.usefixtures("one_process", "no_detours")
@pytest.mark.slow
def test_the_fixture_takes_a_class_or_a_file_and_fails_with_the_explanation(tmp_path):
    sys.path.append(str(tmp_path))
    module = ModuleType("test_mine")
    module.__file__ = str(tmp_path / "test_mine.py")
    conform, quick = Conform(module, tmp_path / "runs", 0, 4), {"nodes": 1, "faults": "crash", "tier": "black-box"}
    single = __import__("single").Single
    assert conform("raft", single, **quick).verdict == "upheld"
    with pytest.raises(pytest.fail.Exception, match="upheld replay"):
        conform("raft", "variants.py:Volatile", **quick)
    with pytest.raises(pytest.fail.Exception, match="top level of a module"):
        conform("raft", Implementation(single))


@pytest.mark.parametrize("suite", all_suites().values(), ids=lambda suite: suite.name)
@pytest.mark.sampled
def test_each_suite_has_a_skeleton_and_a_page_that_lists_its_claims_and_features(upheld, suite):
    page = (ROOT / "docs" / "suites" / f"{suite.page}.md").read_text()
    files = [ROOT / word.rstrip(".") for word in skeleton_hint(suite).split() if "/" in word]
    assert sum(file.is_file() for file in files) == 1 + suite.takes_log
    claims = json.loads(upheld("list", "claims", f"{suite.reference}@{suite.name}", "--json").out)["claims"]
    names = [row["claim"].rpartition(".")[2] for row in claims]
    assert [name for name in (*names, *suite.features) if f"{name}`" not in page] == []


@pytest.mark.slow
def test_few_runs_are_extended_until_every_fault_has_had_an_effect(upheld):
    result = upheld("conform", "raft", "single.py", "--nodes", "1", "--runs", "1", "--faults", "crash,pause,loss,delay")
    assert result.status == 0, result.out


def test_two_killed_runs_end_the_suite(upheld):
    Path("exits.py").write_text(SINGLE.replace("out.sync()", "__import__('os')._exit(0)"))
    result = upheld("conform", "raft", "exits.py", "--nodes", "1", "--tier", "black-box", "--json")
    assert result.status == 3
    assert {row["runs_undecided"] for row in json.loads(result.out)["claims"]} == {2}


def test_a_run_that_is_killed_during_the_search_for_notes_rules_out_no_claim(upheld):
    Path("exits.py").write_text(SINGLE.replace("out.sync()", "__import__('os')._exit(0)"))
    result = upheld("conform", "raft", "exits.py", "--nodes", "1", "--claim", "election_safety", "--json")
    (claim,) = json.loads(result.out)["not_applicable"]
    assert (result.status, claim["is_undecided"], claim["missing_notes"]) == (3, True, [])


@pytest.mark.slow
def test_a_failure_that_could_not_be_run_again_is_reported_as_it_was_found(upheld, monkeypatch):
    def kill(*_):
        raise RunKilled("exited")

    monkeypatch.setattr(explainer, "reproduce_failure", kill)
    monkeypatch.setattr(explainer, "shrink_slice", lambda *_, **__: kill())
    result = upheld("conform", "raft", "variants.py:Volatile", *QUICK, "--executor", "inline")
    assert (result.status, "upheld replay" in result.out, "failure 1: " in result.out) == (1, True, True)
    assert upheld("replay", "latest", "--exact").status == 1
