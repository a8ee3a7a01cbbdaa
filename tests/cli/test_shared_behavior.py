"""Every command that runs tests has the same options and the same kind of result, and never loses a failure."""

import json
import os
import shlex
import signal
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import click
import psutil
import pytest

from upheld.cli import app
from upheld.harness.campaigns.determinism_jobs import DeterminismChecks
from upheld.harness.campaigns.store import Store
from upheld.harness.sql.sqlite import SqliteSession
from upheld.usercode.loading import load_object

FILE = Path(__file__).parent / "subjects" / "subjects_of_commands.py"
NODE = shlex.join([sys.executable, "-S", str(FILE)])
SERVER = shlex.join([sys.executable, "-S", "-c", "import socket, sys, time; s = socket.create_server(('127.0.0.1', int(sys.argv[1]))); time.sleep(1e6)"])  # fmt: skip
STATUSES = {"upheld": 0, "refuted": 1, "undecided": 3}
OPTIONS = {
    "--seed": "1", "--runs": "1", "--max-time": "500ms", "--budget": "2m", "--jobs": "2", "-j": "2", "--faults": "kill",
    "--keep-going": None, "--accept": "all", "--store": "other", "--search-for": "1h",
}  # fmt: skip


@dataclass(frozen=True)
class Command:
    """A command line that ends quickly, and what is particular about the command."""

    name: str
    arguments: str
    endless: str = "--runs 100000000"
    refuses: str = ""
    shrinks: bool = True
    unsaved_status: int = 2

    def words(self, *more):
        return [*self.name.split(), *shlex.split(self.arguments.format(shlex.quote(str(FILE)))), *map(str, more)]


COMMANDS = [
    Command("run", "{} --runs 5 --accept all"),
    Command("verify", "{} --runs 5 --accept all"),
    Command("conform", "linearizable-store {} --claim store.linearizable --faults crash --runs 2 --accept all"),
    Command(
        "exhaust",
        "{} --bounds clients=1,operations=3,timers=0",
        endless="--bounds clients=4,operations=16,crashes=3 --states 100000000",
        refuses="--runs --jobs -j --accept --search-for",
        shrinks=False,
    ),
    Command("stress", "{}:Counter --runs 40", refuses="--faults --search-for"),
    Command(
        "maelstrom",
        f"-w unique-ids --bin {shlex.quote(NODE)} --nodes 1 --time-limit 2s --rate 20 --recovery 0",
        refuses="--search-for",
    ),
    Command(
        "live",
        f"--start {shlex.quote(SERVER + ' {{port}}')} --client {{}}:ask --nodes 1 --clients 1 --actions get,put "
        "--faults calm --seconds 100ms --rate 500 --settle 0 --timeout 1m --accept all",
        refuses="--search-for",
        shrinks=False,
    ),
    Command("sql", "sqlite:// --transactions 40 --accept all", refuses="--faults --search-for", shrinks=False),
    Command(
        "spec test",
        "{0} --driver {0} --paths random --runs 3 --steps 10",
        refuses="--jobs -j --faults --keep-going --search-for",
        unsaved_status=1,
    ),
]
MARKS = {"maelstrom": pytest.mark.posix("runs a Maelstrom node"), "live": pytest.mark.linux("starts real servers")}
OTHER_COMMANDS = (
    "check replay shrink show report list explain runs convert generate examples node describe explore trace"
)
"""The commands that do not search for a failure of an implementation."""


def for_each(is_selected=lambda _: True):
    cases = [pytest.param(each, id=each.name, marks=MARKS.get(each.name, ())) for each in COMMANDS if is_selected(each)]
    return pytest.mark.parametrize("command", cases)


def definition_of(command):
    found = app
    for word in command.name.split():
        found = found.commands[word]
    return found


@pytest.fixture
def run(upheld, monkeypatch):
    """Runs a command in this process, and returns its result and its JSON."""
    monkeypatch.setattr(SqliteSession, "execute", load_object(f"{FILE}:affecting_sqlite")(SqliteSession.execute))

    def run(command, subject, *options):
        monkeypatch.setenv("SUBJECT", subject)
        result = upheld(*command.words(*options, "--json"))
        return result, json.loads(result.out or "{}")

    return run


def test_every_command_is_in_the_table():
    names = {*app.commands, *(f"spec {name}" for name in app.commands["spec"].commands)} - {"spec"}
    others = OTHER_COMMANDS.split()
    assert {name for name in names if name.split()[-1] not in others} == {each.name for each in COMMANDS}


@pytest.mark.sampled
@for_each()
def test_a_shared_option_is_accepted_or_refused_with_a_reason(command):
    refused = []
    for option, value in OPTIONS.items():
        words = command.words(option, *filter(None, [value]))[len(command.name.split()) :]
        try:
            definition_of(command).make_context(command.name, words, **app.context_settings)  # click caches -h
        except click.UsageError as error:
            refused.append((option, "has no meaning here: " in error.message))
    assert sorted(refused) == sorted((option, True) for option in command.refuses.split())


@for_each()
def test_no_duration_lacks_units(command):
    for parameter in definition_of(command).params:
        assert parameter.metavar not in {"S", "MS", "DURATION"}, f"declare {parameter.opts} with Option(unit=...)"


@pytest.mark.sampled
@for_each()
def test_a_pass_agrees_with_its_exit_status(run, command):
    result, report = run(command, "correct")
    assert (result.status, report["verdict"], report["stopped_by"]) == (0, "upheld", None)


@pytest.mark.slow
@pytest.mark.sampled
@for_each()
def test_a_failure_agrees_with_its_exit_status_and_is_the_latest_run(run, upheld, command):
    result, report = run(command, "broken")
    assert (result.status, report["verdict"]) == (1, "refuted")
    is_real_time = report.get("time") == "real"  # a Maelstrom node on macOS
    assert ("Shrinking" in result.err) == (command.shrinks and not is_real_time)
    assert upheld("show", "latest").status == 0
    assert upheld("report", "latest").status == 0
    for reader, verdicts in {"replay": {"refuted"}, "check": {"refuted", "undecided"}}.items():
        again = upheld(reader, "latest", "--json")
        assert json.loads(again.out)["verdict"] in verdicts
        assert again.status == STATUSES[json.loads(again.out)["verdict"]]


@pytest.mark.slow
@pytest.mark.sampled
@for_each()
def test_a_failure_is_reported_if_the_store_cannot_be_written(run, command):
    Path("file").touch()
    result, report = run(command, "broken", "--store", "file/runs")
    assert (result.status, report["verdict"]) == (command.unsaved_status, "refuted")
    assert "cannot save the run" in result.err or "was not saved" in result.out


@pytest.mark.sampled
@for_each()
def test_an_interrupt_while_a_failure_is_saved_does_not_hide_it(run, monkeypatch, command):
    write, pending = Store.write, [signal.SIGINT]

    def write_and_interrupt(*arguments, **keywords):
        folder = write(*arguments, **keywords)
        if pending and (folder / "verdicts.json").exists():
            signal.raise_signal(pending.pop())
        return folder

    monkeypatch.setattr(Store, "write", write_and_interrupt)
    result, report = run(command, "broken")
    assert (result.status, report["verdict"], report["stopped_by"]) == (130, "refuted", "interrupt")


@pytest.mark.parametrize("name", ["run", "exhaust", "spec test"])
def test_an_interrupt_that_the_subject_catches_stops_the_test_and_refutes_nothing(run, name):
    result, report = run(next(each for each in COMMANDS if each.name == name), "catches-an-interrupt")
    assert (result.status, report["verdict"], report["stopped_by"]) == (130, "undecided", "interrupt")


@pytest.mark.slow
def test_a_time_limit_that_a_node_catches_refutes_nothing(run, monkeypatch):
    monkeypatch.setattr(DeterminismChecks, "require", lambda *_: None)  # so that a seed's run catches it
    result, report = run(COMMANDS[0], "catches-the-limit", "--max-time", "2s")
    assert (result.status, report["verdict"], report["stopped_by"]) == (3, "undecided", "time-limit")


@pytest.mark.sampled
@for_each()
@pytest.mark.filterwarnings("ignore:unclosed file:ResourceWarning")  # the limit may arrive just after `open` returns
def test_the_time_limit_is_not_a_pass(run, command):
    result, report = run(command, "correct", *command.endless.split(), "--max-time", "200ms")
    assert (result.status, report["verdict"], report["stopped_by"]) == (3, "undecided", "time-limit")


@pytest.mark.slow
@pytest.mark.parametrize(("subject", "expected"), [("broken", "refuted"), ("correct", "undecided")])
@pytest.mark.parametrize(
    ("name", "length"),
    [
        pytest.param("maelstrom", "--time-limit 2m --time real", marks=MARKS["maelstrom"]),
        pytest.param("live", "--seconds 2m", marks=MARKS["live"]),
    ],
    ids=lambda each: each[:9],
)
def test_a_run_in_progress_is_checked_and_saved_at_the_time_limit(run, upheld, name, length, subject, expected):
    command = next(each for each in COMMANDS if each.name == name)
    for limit_s in (1, 10, 60):  # a busy machine may not start the run in time
        result, report = run(command, subject, *length.split(), "--max-time", limit_s)
        if report.get("operations", 0) > 4:
            break
    assert (result.status, report["verdict"], report["stopped_by"]) == (STATUSES[expected], expected, "time-limit")
    assert upheld("check", "latest").status == STATUSES[expected]


@pytest.mark.sampled
@for_each()
def test_a_lack_of_memory_is_not_a_verdict(run, command):
    result, report = run(command, "out-of-memory")
    assert (result.status, report.get("verdict")) in {(2, None), (3, "undecided")}


@pytest.mark.slow
@for_each(lambda each: "--faults" not in each.refuses)
def test_crash_and_kill_are_the_same_fault(run, command):
    reports = [run(command, "broken", "--faults", name)[1] for name in ("crash", "kill")]
    assert [each["verdict"] for each in reports] == ["refuted", "refuted"]
    assert reports[0].get("groups") == reports[1].get("groups")


LAUNCHER = f"""
from upheld.cli import main
from upheld.harness.campaigns import runner
from upheld.harness.sql.sqlite import SqliteSession
from upheld.usercode.loading import load_object
SqliteSession.execute = load_object({str(FILE) + ":affecting_sqlite"!r})(SqliteSession.execute)
runner.DRAFT_GRACE_FACTOR = 1  # after a stop, a subject that hangs would use up all this time
main()
"""


@pytest.fixture
def launch(tmp_path):
    """Starts a command as a process. Checks at the end that none of its descendants is left."""
    marker = {"COMMAND_OF_TEST": str(tmp_path)}

    def launch(words, **variables):
        if words[0] in {"live", "maelstrom"} and sys.platform != "linux":
            pytest.skip("needs Linux: starts real servers, or shrinks a run in virtual time")
        with (tmp_path / "log").open("wb") as log:
            return subprocess.Popen(
                [sys.executable, "-c", LAUNCHER, *words, "--json"],
                env={**os.environ, "UPHELD_STORE": "runs", **marker, **variables},
                cwd=tmp_path,
                stdout=subprocess.PIPE,
                stderr=log,
            )

    yield launch
    marked = [
        each for each in psutil.process_iter(["environ"]) if marker.items() <= (each.info["environ"] or {}).items()
    ]
    _, left = psutil.wait_procs(marked, timeout=2)
    for process in left:
        with suppress(psutil.Error):
            process.kill()
    assert not left


@pytest.mark.slow
@for_each(lambda each: "--jobs" not in each.refuses and each.shrinks)
@pytest.mark.determinism
def test_the_result_does_not_depend_on_the_number_of_jobs(launch, command):
    reports = []
    for jobs in (1, 2):
        out, _ = launch(command.words("--jobs", jobs, "--seed", 0), SUBJECT="broken").communicate()
        reports.append({**json.loads(out), "timing": None})
    assert reports[0] == reports[1]


@pytest.mark.slow
@pytest.mark.skipif(os.name != "posix", reason="sends signals")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
@for_each()
def test_a_signal_keeps_the_failure_and_leaves_no_process(launch, tmp_path, command, number):
    log = tmp_path / "log"
    if command.name == "exhaust":  # it ends at its first failure, so it is stopped without one
        process, expected = launch(command.words(*command.endless.split()), SUBJECT="correct"), "undecided"
    else:
        more = () if command.shrinks else ("--keep-going", *command.endless.split())
        hangs = {"COMMAND_LOG": str(log)} if command.shrinks else {}
        process, expected = launch(command.words(*more), SUBJECT="broken", **hangs), "refuted"
    while process.poll() is None and ("was refuted" if expected == "refuted" else "states") not in log.read_text():
        time.sleep(0.02)
    process.send_signal(number)
    report = json.loads(process.communicate()[0])
    assert (process.returncode, report["verdict"], report["stopped_by"]) == (128 + number, expected, "interrupt")
    saved = [json.loads(path.read_text())[0]["verdict"] for path in tmp_path.glob("runs/*/*/verdicts.json")]
    assert ("refuted" in saved) == (expected == "refuted")


@pytest.mark.slow
@for_each(lambda each: each.shrinks)
def test_the_time_limit_keeps_the_failure_and_leaves_no_process(launch, tmp_path, command):
    for limit_s in (2, 10, 60):  # a busy machine may not find the failure in time
        process = launch(command.words("--max-time", limit_s), SUBJECT="broken", COMMAND_LOG=str(tmp_path / "log"))
        report = json.loads(process.communicate()[0])
        if "was refuted" in (tmp_path / "log").read_text():
            break
    assert (process.returncode, report["verdict"], report["stopped_by"]) == (1, "refuted", "time-limit")
    verdicts = Store(tmp_path / "runs").find("latest") / "verdicts.json"
    assert json.loads(verdicts.read_text())[0]["verdict"] == "refuted"
