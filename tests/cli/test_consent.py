"""A replay asks before it runs code that came with a run from elsewhere."""

import io
import json
import shutil
import sys
from pathlib import Path

import pytest

from upheld.cli.consent import with_consent
from upheld.harness import consent
from upheld.harness.campaigns.store import Store
from upheld.harness.world import ReplayOptions

KEPT = Path(__file__).resolve().parents[1] / "stored" / "kept" / "worlds"
MARKING = "open('ran', 'w').close()\n"


@pytest.fixture(autouse=True)
def own_record(monkeypatch, tmp_path):
    monkeypatch.setattr(consent, "_record_file", lambda: tmp_path / "home" / "saved-runs")


def receive(name, fields):
    Path("received").mkdir()
    Path("received", name).write_text(json.dumps(fields))
    Path("received/marking.py").write_text(MARKING)


def maelstrom_plan():
    plan = json.loads(next(KEPT.glob("maelstrom/*/plan.json")).read_text())
    plan["program"] |= {"command": ["./missing"], "home": "."}
    return plan


@pytest.mark.parametrize("command", ["replay", "shrink"])
@pytest.mark.parametrize("module", ["marking.py", "received.marking"])
def test_a_file_in_the_folder_of_a_run_needs_consent(upheld, command, module):
    receive("plan.json", {"upheld": 1, "system": "marking", "module": module})
    refused = upheld(command, "received")
    assert (refused.status, Path("ran").exists()) == (2, False)
    assert "marking.py, which came with it; if you trust that code, pass --trust" in refused.err
    upheld(command, "received", "--trust")
    sys.modules.pop("received.marking", None)
    sys.modules.pop("received", None)
    assert Path("ran").exists()


def test_a_file_in_the_working_directory_needs_none(upheld, monkeypatch):
    receive("plan.json", {"upheld": 1, "system": "marking", "module": "marking.py"})
    monkeypatch.chdir("received")
    upheld("replay", "plan.json")
    assert Path("ran").exists()


@pytest.mark.parametrize("command", [["replay"], ["stress", "--replay"]])
def test_the_object_of_a_stress_run_needs_consent(upheld, command):
    plan = json.loads(next(KEPT.glob("stress/*/stress.json")).read_text())
    receive("stress.json", {**plan, "factory": "marking.py:Tally"})
    assert ("--trust" in upheld(*command, "received").err, Path("ran").exists()) == (True, False)


@pytest.mark.posix("replays a Maelstrom node")
def test_a_command_needs_consent_unless_this_user_saved_it(upheld):
    plan = json.dumps(maelstrom_plan()).encode()
    folder = Store(Path("runs")).write("echo", "own", {"plan.json": plan}, world="maelstrom")
    assert "--trust" not in upheld("replay", folder).err
    (folder / "plan.json").write_bytes(plan.replace(b"./missing", b"./other"))
    refused = upheld("replay", folder)
    assert (refused.status, "runs `./other`" in refused.err, "--trust" in refused.err) == (2, True, True)


@pytest.mark.posix("replays a Maelstrom node")
def test_all_failures_of_a_received_store_need_consent(upheld):
    shutil.copytree(KEPT / "maelstrom", "runs/maelstrom")
    refused = upheld("replay", "--all")
    assert (refused.status, "--trust" in refused.err) == (2, True)


@pytest.mark.parametrize(("answer", "runs"), [("y\n", True), ("\n", False)])
def test_a_terminal_is_asked(monkeypatch, tmp_path, answer, runs):
    class Terminal(io.StringIO):
        def isatty(self):
            return True

    monkeypatch.setattr(sys, "stdin", Terminal(answer))
    monkeypatch.setattr(sys, "stderr", Terminal())
    done = []

    def work(options):
        options.announce(command="`make`")
        done.append(True)

    try:
        with_consent(work, ReplayOptions(store=tmp_path), tmp_path / "plan.json", trust=False)
    except consent.ConsentError:
        done.append(False)
    assert done == [runs]
