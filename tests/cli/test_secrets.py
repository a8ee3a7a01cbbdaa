"""No secret is in anything that upheld writes or prints, and such a run still replays."""

import base64
import json
import re
import shlex
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest
from rich.text import Text
from test_shared_behavior import COMMANDS, FILE, MARKS, NODE, SERVER, Command, run

from upheld.cli.output import Output
from upheld.histories import secret_values
from upheld.reports.services.rows import elide
from upheld.reports.text import truncate

__all__ = ["run"]

SECRET = 'made<up>"7731&value/é'

SERVICE = Command("run", f"{shlex.quote(str(FILE.with_name('leaking_service.py')))} --runs 1 --faults calm")
WORLDS = [
    *(pytest.param(each, id=each.name, marks=MARKS.get(each.name, ())) for each in COMMANDS),
    pytest.param(SERVICE, id="service", marks=[pytest.mark.linux("runs a service"), pytest.mark.slow]),
]
KEEPS_MORE = {COMMANDS[0]: ("-k", "--results", "results.jsonl", "--histories", "histories")}


@pytest.fixture(autouse=True)
def secret(monkeypatch):
    monkeypatch.setenv("MADE_UP_TOKEN", SECRET)
    monkeypatch.setattr(secret_values, "_in_commands", [])
    monkeypatch.setattr(secret_values, "_on_machines", {})


def assert_nothing_leaked(folder, *results):
    contents = {str(path): path.read_bytes() for path in folder.rglob("*") if path.is_file()}
    contents["terminal"] = "".join(each.out + each.err for each in results).encode()
    for name, content in contents.items():
        payloads = [base64.b64decode(each) for each in re.findall(rb"(?:[A-Za-z0-9+/]{4}){3,}", content)]
        for text in (content, *payloads):
            # Digests and times may have the same digits, but not after the beginning of the secret.
            assert not re.search(rb"made.{,40}7731|7731.{,16}value|hunter2|2retnuh", text), name


@pytest.mark.parametrize("command", WORLDS)
def test_a_failure_leaks_no_secret(command, run, upheld, tmp_path):
    found, _ = run(command, "broken", *KEEPS_MORE.get(command, ()))
    assert found.status == 1, found.err
    later = ["show latest", "show latest --json", "report latest", "convert latest copy.csv", "replay latest"]
    results = [upheld(*each.split()) for each in later]
    assert [each.err for each in results if each.status == 2] == []
    assert_nothing_leaked(tmp_path, found, *results)
    if command.name != "sql":  # its clients take no values from the subject
        assert any(b"***$MADE_UP_TOKEN" in path.read_bytes() for path in tmp_path.glob("runs/*/*/*.json*"))


@pytest.mark.slow
@pytest.mark.linux("runs a service")
def test_a_password_that_no_variable_holds_is_in_no_output(upheld, tmp_path):
    options = shlex.split("--runs 1 --faults calm --jobs 1 -k --results results.jsonl --histories histories")
    command = ("run", str(FILE.with_name("logging_in_service.py")), *options)
    later = ["show latest --all", "show latest --json", "report latest", "replay latest", "replay latest --json"]
    results = [upheld(*command), upheld(*command, "--json", "--no-shrink"), *(upheld(*each.split()) for each in later)]
    assert [each.status for each in results if each.status > 1] == []
    assert "amqp://app:***@broker" in Path("results.jsonl").read_text()
    assert_nothing_leaked(tmp_path, *results)


@pytest.mark.parametrize(
    "shorten", [str, partial(truncate, width_max=40), partial(elide, width=40)], ids=["wrapped", "cut", "elided"]
)
def test_a_narrow_terminal_shows_no_part_of_a_password(shorten, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    Output().show(lambda: Text(shorten(f"amqp://app:{'hunter2' * 10}@broker")))
    assert capsys.readouterr().out == "amqp://app:***@broker\n"


@pytest.mark.slow
@pytest.mark.posix("runs a Maelstrom node")
def test_a_command_replays_where_its_secrets_are_set(upheld, tmp_path, monkeypatch):
    monkeypatch.setenv("SUBJECT", "broken")
    node = f"{NODE} --password hunter2 {shlex.quote(SECRET)}"
    options = shlex.split("-w unique-ids --nodes 1 --time-limit 1s --rate 5 --recovery 0")
    found = upheld("maelstrom", *options, "--bin", node)
    monkeypatch.setattr(secret_values, "_in_commands", [])  # as in a new process
    monkeypatch.delenv("MADE_UP_TOKEN")
    refused = upheld("replay", "latest")
    assert (refused.status, "set MADE_UP_TOKEN, UPHELD_PASSWORD in" in refused.err) == (2, True)
    assert upheld("show", "latest").status != 2

    monkeypatch.setenv("MADE_UP_TOKEN", SECRET)
    monkeypatch.setenv("UPHELD_PASSWORD", "hunter2")
    replayed = upheld("replay", "latest", "--json")
    assert (found.status, replayed.status) == (1, 1)
    assert_nothing_leaked(tmp_path, found, refused, replayed, upheld("replay", "latest", "--as-test"))


@pytest.mark.linux("starts real servers")
def test_the_log_and_the_command_of_a_server_are_masked(upheld, tmp_path, monkeypatch):
    monkeypatch.setenv("SUBJECT", "correct")
    start = SERVER.replace("; s = ", "; print(sys.argv, flush=True); s = ") + " {port} redis://u:hunter2@h"
    options = shlex.split("--nodes 1 --clients 1 --faults calm --seconds 100ms --settle 0 --accept all")
    result = upheld("live", "--start", start, "--client", f"{FILE}:ask", *options)
    assert "redis://u:***$UPHELD_PASSWORD***@h" in Path("runs/live/1/n1.log").read_text()
    assert "***$UPHELD_PASSWORD***" in json.loads(Path("runs/live/1/live.json").read_text())["start"]
    assert_nothing_leaked(tmp_path, result)


@pytest.mark.slow
def test_pytest_reports_no_secret(tmp_path):
    (tmp_path / "test_it.py").write_text(
        "import os\nfrom upheld import check_linearizability\n"
        "def test_it():\n    print(os.environ['MADE_UP_TOKEN'])\n    assert not os.environ['MADE_UP_TOKEN']\n"
    )
    command = [sys.executable, "-m", "pytest", "--junitxml", "junit.xml"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).stdout
    assert b"***$MADE_UP_TOKEN***" in output
    (tmp_path / "output").write_bytes(output)
    assert_nothing_leaked(tmp_path)
