"""`upheld shrink` continues with a saved failure, and never loses the original."""

import json
import shlex
import shutil
import signal
import sys
from pathlib import Path

import pytest

from upheld.harness.campaigns.reproduction import Reproduction
from upheld.harness.plan import read_plan
from upheld.harness.world import SavedRun

SUBJECTS = Path(__file__).parent / "subjects" / "subjects_of_commands.py"
SAVED = Path(__file__).parents[1] / "stored" / "kept" / "saved"


def suggested(text):
    """Return the arguments of the command that the output suggests."""
    return shlex.split(text.partition("to continue: upheld ")[2].splitlines()[0])


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir()}


@pytest.fixture
def unshrunk(upheld, monkeypatch):
    """The folder of a failure whose shrinking was interrupted before the first candidate."""

    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setenv("SUBJECT", "broken")
    with monkeypatch.context() as patched:
        patched.setattr("upheld.harness.campaigns.explainer.shrink_slice", interrupt)
        result = upheld("run", SUBJECTS, "--runs", 5, "--seed", 3)
    command, folder = suggested(result.err)
    assert (result.status, command) == (130, "shrink")
    return Path(folder)


@pytest.mark.slow
@pytest.mark.determinism
def test_an_interrupted_failure_is_shrunk_into_a_new_run(upheld, unshrunk):
    before = contents(unshrunk)
    result = upheld("shrink", unshrunk, "--json")
    shrunk = SavedRun.open(Path(json.loads(result.out)["plan"]))
    assert (result.status, shrunk.plan().size) == (1, (1, 0))
    assert "stopped early" not in result.err
    assert contents(unshrunk) == before
    assert shrunk.steps().steps
    assert json.loads(upheld("replay", "latest", "--json").out)["expected"] == shrunk.plan().expect.digest


@pytest.mark.slow
def test_the_original_seed_is_kept(upheld, unshrunk):
    plan = json.loads((unshrunk / "plan.json").read_text())
    plan["expect"]["original_seed"] = 77
    (unshrunk / "plan.json").write_text(json.dumps(plan))
    assert read_plan(Path(json.loads(upheld("shrink", unshrunk, "--json").out)["plan"])).original_seed == 77


def test_an_interrupt_saves_the_smallest_failure_so_far(upheld, unshrunk, monkeypatch):
    reproduce, original = Reproduction.__call__, read_plan(unshrunk / "plan.json")
    smaller = []

    def interrupt_after_progress(self, plan):
        if smaller:
            signal.raise_signal(signal.SIGINT)
        failure = reproduce(self, plan)
        if failure and plan.size < original.size:
            smaller.append(plan.size)
        return failure

    monkeypatch.setattr(Reproduction, "__call__", interrupt_after_progress)
    result = upheld("shrink", unshrunk, "--json")
    report = json.loads(result.out)
    assert (result.status, report["verdict"], report["stopped_by"]) == (130, "refuted", "interrupt")
    assert [SavedRun.open(Path(suggested(result.err)[1])).plan().size] == smaller


@pytest.mark.slow
def test_the_time_limit_and_the_budget_name_the_command(upheld, unshrunk, monkeypatch):
    result = upheld("shrink", unshrunk, "--max-time", "1ms", "--json")
    assert (result.status, json.loads(result.out)["stopped_by"]) == (1, "time-limit")
    assert suggested(result.err)[0] == "shrink"
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 1)
    assert suggested(upheld("run", SUBJECTS, "--runs", 5).err)[0] == "shrink"


@pytest.mark.slow
@pytest.mark.determinism
def test_it_goes_on_where_the_budget_of_work_ended(upheld, monkeypatch):
    monkeypatch.setenv("SUBJECT", "broken")
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.WORK_MAX", 1)
    monkeypatch.setattr("upheld.harness.shrinking.shrink.REPLAYS_MIN", 1)
    result = upheld(*suggested(upheld("run", SUBJECTS, "--runs", 5, "--seed", 3).err), "--json")
    assert read_plan(Path(json.loads(result.out)["plan"])).size == (1, 0)
    assert "stopped early" not in result.err


@pytest.mark.slow
def test_a_failure_is_reported_if_the_result_cannot_be_saved(upheld, unshrunk):
    Path("file").touch()
    result = upheld("shrink", unshrunk, "--store", "file/runs", "--json")
    assert (result.status, json.loads(result.out)["verdict"]) == (2, "refuted")
    assert "cannot save the run" in result.err


def test_a_run_that_no_longer_fails_is_not_shrunk(upheld, unshrunk, monkeypatch):
    monkeypatch.setenv("SUBJECT", "correct")
    result = upheld("shrink", unshrunk)
    assert "does not fail with the current code" in result.err
    assert not list(Path("runs").glob("*/shrunk-*"))


@pytest.mark.parametrize("run", ["stress/Hits-a8ffbbe5", "spec-test/bank-adf782a5", "live/1"])
def test_other_worlds_are_refused(upheld, run):
    result = upheld("shrink", SAVED / run)
    assert result.status == 2
    assert "cannot shrink" in result.err


@pytest.mark.slow
@pytest.mark.parametrize(
    "run",
    [
        pytest.param("unsynced_store-as-linearizable-store/reference-store.durable-0", id="suite"),
        pytest.param(
            "file-store-service/reference-file-store-service.linearizable-0",
            id="service",
            marks=pytest.mark.linux("runs a service"),
        ),
    ],
)
def test_a_run_of_an_earlier_release_is_shrunk(upheld, run):
    shutil.copytree(SAVED.parent, ".", dirs_exist_ok=True)
    shutil.copytree(SAVED.parents[1] / "programs", ".", dirs_exist_ok=True)
    result = upheld("shrink", Path("saved", run))
    assert (result.status, "saved in" in result.err) == (1, True), result.err
    assert upheld("replay", "latest", "--exact").status == 1


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_maelstrom_failure_is_shrunk(upheld, monkeypatch):
    monkeypatch.setenv("SUBJECT", "broken")
    node = shlex.join([sys.executable, "-S", str(SUBJECTS)])
    options = "-w unique-ids --nodes 1 --time-limit 2s --rate 20 --recovery 0 --shrink-starts 1 --json"
    first = json.loads(upheld("maelstrom", "--bin", node, *options.split()).out)
    before = contents(Path(first["plan"]).parent)
    shrunk = json.loads(upheld(*suggested(first["notes"][-1]), "--json").out)
    assert (shrunk["verdict"], shrunk["plan_operations"]) == ("refuted", 2)
    assert contents(Path(first["plan"]).parent) == before
    assert upheld("replay", shrunk["plan"]).status == 1


@pytest.mark.slow
@pytest.mark.linux("runs a Maelstrom node in virtual time")
def test_a_maelstrom_failure_has_the_budget_of_work_unless_starts_are_given(upheld, monkeypatch):
    monkeypatch.setenv("SUBJECT", "broken")
    monkeypatch.setattr("upheld.harness.maelstrom.campaign.WORK_MAX", 1)
    monkeypatch.setattr("upheld.harness.shrinking.shrink.REPLAYS_MIN", 1)
    node = shlex.join([sys.executable, "-S", str(SUBJECTS)])
    options = "-w unique-ids --nodes 1 --time-limit 2s --rate 20 --recovery 0 --json"
    default = json.loads(upheld("maelstrom", "--bin", node, *options.split()).out)
    assert default["shrink_starts"] == 1 + 2  # two replays confirm the result
    assert suggested(default["notes"][-1])[0] == "shrink"
    given = json.loads(upheld("maelstrom", "--bin", node, *options.split(), "--shrink-starts", 3).out)
    assert given["shrink_starts"] == 3 + 2
