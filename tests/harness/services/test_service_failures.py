"""The commands that show and debug a failure of a service."""

import io
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from rich.console import Console

from upheld.histories.trace import TRANSPORT
from upheld.reports.inputs import load_run
from upheld.reports.services import terminal
from upheld.reports.services.brief import ENTRIES_MAX
from upheld.reports.services.terminal import AccountText

pytestmark = pytest.mark.linux("runs simulated services")

PROGRAM = Path(__file__).parent / "programs" / "forgetful_http.py"
SECOND = 10**9
PLAN = {
    "upheld": 1,
    "system": "forgetful-http-service",
    "module": "forgetful_http.py:SERVICE",
    "python": {"hash_seed": 0},
    "nodes": 1,
    "client_timeout_ns": SECOND,
    "operations": [
        {"client": 0, "at_ns": 0, "action": "put", "key": "x", "argument": 1},
        {"client": 1, "at_ns": 3 * SECOND, "action": "put", "key": "y", "argument": 2},
        {"client": 0, "at_ns": 4 * SECOND, "action": "get", "key": "x"},
    ],
    "faults": [{"fault": "crash", "at_ns": SECOND, "undo_after_ns": SECOND, "nodes": ["n1"]}],
    "phases": dict.fromkeys(("heal_ns", "quiet_ns", "final_ns", "end_ns"), 5 * SECOND),
}


def command(folder, *arguments, script=""):
    words = [sys.executable, "-m", "upheld", *arguments]
    return subprocess.run(words, cwd=folder, input=script, capture_output=True, text=True, check=False)


def prepare(folder, before_read=""):
    (folder / PROGRAM.name).write_text(PROGRAM.read_text().replace("value = DATA", f"{before_read}value = DATA"))
    (folder / "plan.json").write_text(json.dumps(PLAN))
    return folder


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """The folder of the failing run, whose name ends with the start of its digest."""
    folder = prepare(tmp_path_factory.mktemp("failure"))
    result = command(folder, "replay", "plan.json")
    assert "GET /x (arrives 4." in result.stdout, result.stderr
    assert "stored" not in result.stderr
    return (folder / "runs" / "latest").resolve()


@pytest.mark.slow
def test_show_lists_the_account_in_order(upheld, saved):
    expected = [
        'calls put("x", 1)',
        "connect to port 8000",
        "connection opened",
        "PUT /x",
        r"| stored <b>[red]\x1bc",
        "200 OK",
        "crash: the machine is dead",
        "restarts",
        'get("x") -> null',
    ]
    assert re.search(".*".join(map(re.escape, expected)), upheld("show", saved).out, re.DOTALL)
    filtered = upheld("show", saved, "--machine", "c1").out
    assert "PUT /y" in filtered
    assert "PUT /x" not in filtered


@pytest.mark.slow
def test_show_starts_with_the_verdict_and_lists_everything_on_request(upheld, saved, monkeypatch):
    monkeypatch.setattr(terminal, "WHOLE_MARGIN", -ENTRIES_MAX)
    brief = upheld("show", saved).out
    assert re.search(r"\A. refuted.*restarts.*left out: .*--all lists", brief, re.DOTALL)
    assert "connect to port" not in brief
    assert "connect to port" in upheld("show", saved, "--all").out
    assert "connect to port" in upheld("show", saved, "--time", "0s..1s").out
    assert "┏" in upheld("show", saved, "--timeline").out


@pytest.mark.slow
def test_show_says_if_the_traffic_was_not_saved(upheld, saved, tmp_path):
    assert "saved without" not in upheld("show", saved).out
    copy = shutil.copytree(saved, tmp_path / "copy")
    trace = copy / "trace.jsonl"
    lines = trace.read_text().splitlines(keepends=True)
    trace.write_text("".join(line for line in lines if json.loads(line).get("kind") not in TRANSPORT))
    assert "saved without its traffic and output" in upheld("show", copy).out


@pytest.mark.slow
def test_json_and_the_page_have_the_account(upheld, saved):
    account = json.loads(upheld("show", saved, "--json").out)["account"]
    assert [each["text"] for each in account if each["is_marked"]][-1] == 'get("x") -> null'
    upheld("report", saved, "-o", "page.html")
    assert r"<td>stored &lt;b&gt;[red]\x1bc</td>" in Path("page.html").read_text(encoding="utf-8")


@pytest.mark.slow
def test_lines_wrap_within_their_column(saved):
    Console(file=(file := io.StringIO()), width=80).print(AccountText(load_run(saved).account))
    assert all(len(line) <= 80 and line[0] in " *" for line in file.getvalue().splitlines())


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("show", "--machine", "n9"), "use one of c0, c1, n1"),
        (("replay", "--debug-at", "n9@1s"), "no machine 'n9'"),
        (("replay", "--debug-at", "n1"), "not MACHINE@TIME"),
        (("replay", "--debug-at", "n1@soon"), "not a duration"),
        pytest.param(("replay", "--debug-at", "n1@99s"), "does not run at or after", marks=pytest.mark.long),
    ],
)
@pytest.mark.slow
def test_invalid_options_are_explained(upheld, saved, arguments, message):
    result = upheld(*arguments, saved)
    assert result.status == 2
    assert message in result.err


def test_other_worlds_refuse_the_debugger(upheld):
    Path("plan.json").write_text('{"upheld": 1, "system": "echo", "program": {"command": ["true"]}}')
    assert "not a run of simulated nodes or of a service" in upheld("replay", "plan.json", "--debug").err


@pytest.mark.slow
def test_the_debugger_shows_the_state_and_keeps_the_digest(saved, tmp_path):
    script = "p DATA\nimport fractions, time; time.sleep(1)\nb Handler.answer\nn\nc\np body\ns\nr\nc\n"
    result = command(tmp_path, "replay", saved, "--debug", "--json", script=script)
    for text in ("Stopped on n1 at 4.", "do_GET()", "{'/y': b'2'}", "this call would wait", "(Pdb) b'null'"):
        assert text in result.stderr
    assert result.returncode == 1
    assert saved.name.endswith(json.loads(result.stdout)["digest"][:12])


@pytest.mark.long
@pytest.mark.parametrize(
    ("before_read", "options", "script", "expected", "status"),
    [
        pytest.param("", ["--debug-at", "c1@3s"], "q\n", "Stopped on c1 at 3.000000s", 3, id="quit"),
        pytest.param("", ["--debug"], "", "ended in the debugger", 3, id="end of input"),
        pytest.param("", ["--debug-at", "n1@2.2s"], "b Handler.do_GET\nc\nc\n", "do_GET()", 1, id="later thread"),
        pytest.param("breakpoint(); ", [], "n\np value\nc\n", "(Pdb) b'null'", 1, id="breakpoint"),
        pytest.param("DATA[self.path]; ", ["--debug"], "p [self.path]\nq\n", "['/x']", 3, id="post-mortem"),
    ],
)
def test_debugger_sessions(tmp_path, *, before_read, options, script, expected, status):
    result = command(prepare(tmp_path, before_read), "replay", "plan.json", *options, script=script)
    assert expected in result.stderr
    assert "Traceback" not in result.stderr
    assert result.returncode == status


@pytest.mark.long
def test_a_campaign_ignores_breakpoints_and_prints_the_brief_account(tmp_path):
    result = command(prepare(tmp_path, "breakpoint(); "), "run", PROGRAM.name)
    assert "200 OK" in result.stdout
    assert not re.search("(?m)Pdb|^stored", result.stderr)  # on a slow machine, a preview quotes the output
