"""Programs written for `conform --bin` still work, and receive the events of `events.txt` (notation: `fields.py`)."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from fields import broken, fields, read

from upheld.platforms import shell

HERE = Path(__file__).parent
EVENTS = read((HERE / "events.txt").read_text())

COMMANDS = {
    "nodes": [
        (0, [], "linearizable-store --claim linearizable --claim version_order --runs 10"),
        (1, ["unsynced"], "linearizable-store --claim durable --runs 20"),
    ],
    "replicas": [
        (0, [], "crdt-counter --runs 20"),
        (1, [], "crdt-counter --mutant forgetful --claim save_and_load --runs 20"),
    ],
    "modulo": [(0, [], "partitioning --claim valid_owners --runs 1")],
}
"""By program: the exit status, the arguments of the program, and those of `conform`."""


def kind_of(event: dict[str, Any]) -> str:
    if event["event"] == "message":
        return f"message {event['message']['type']}"
    return f"call {event['method']}" if event["event"] == "call" else event["event"]


@pytest.mark.slow
@pytest.mark.parametrize("program", COMMANDS)
def test_a_program_gets_its_verdicts_and_events(
    program: str, upheld: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = tmp_path / "events.jsonl"
    monkeypatch.setenv("EVENT_LOG", str(log))
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)  # the program imports its neighbor
    for status, arguments, options in COMMANDS[program]:
        command = shell.join([sys.executable, str(HERE / "programs" / "bridge" / f"{program}.py"), *arguments])
        done = upheld("conform", *options.split(), "--bin", command, "--executor", "inline")
        assert done.status == status, done
    check_events(program, log)


@pytest.mark.slow
@pytest.mark.posix("starts python3")
@pytest.mark.parametrize("plan", ["log", "log_own"])
def test_a_log_gets_its_verdicts_and_events(
    plan: str, upheld: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A short plan reaches every event of the log interface much sooner than the Raft suite does."""
    log = tmp_path / "events.jsonl"
    monkeypatch.setenv("EVENT_LOG", str(log))
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)
    done = upheld("replay", HERE / "programs" / "bridge" / f"{plan}.plan.json", "--exact", "--trust")
    assert done.status == 0, done
    check_events(plan, log)


def check_events(program: str, log: Path) -> None:
    """Assert that the logged events have all the fields that `events.txt` records for the program."""
    events = [json.loads(line) for line in log.read_bytes().splitlines()]
    freed = [(f"{program} any", {"free": event.pop("free")}) for event in events if "free" in event]
    received = fields([*freed, *((f"{program} {kind_of(event)}", event) for event in events)])
    promised = {place: field for place, field in EVENTS.items() if place.startswith(f"{program} ")}
    assert promised
    assert sorted(promised.keys() - received.keys()) == []
    assert list(broken(promised, received)) == []
