"""`upheld stress`: what is wrong with an object is told with its schedule, kept, and replayed from any folder."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld.platforms import shell

OBJECTS = Path(__file__).resolve().parents[1] / "harness" / "threads" / "shared_objects.py"


@pytest.mark.slow
def test_a_lost_addition_is_told_with_who_ran_when(upheld: Callable[..., Any]) -> None:
    result = upheld("stress", f"{OBJECTS}:Counter", "--model", "counter")
    assert result.status == 1
    assert "read() must return 2; it returned 1." in result.out
    assert re.search(r"shared_objects\.py:\d+  self\.value \+= 1\s+-- preempted in increment", result.out)


@pytest.mark.slow
@pytest.mark.determinism
def test_the_line_below_a_failure_shows_it_again_from_another_folder(
    upheld: Callable[..., Any], monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory
) -> None:
    first = json.loads(upheld("stress", f"{OBJECTS}:HastyQueue", "--model", "queue", "--json").out)
    monkeypatch.chdir(tmp_path_factory.mktemp("elsewhere"))
    again = json.loads(upheld(*shell.split(first["replay"])[1:], "--json").out)
    assert again["anomaly"] == first["anomaly"]
    folder = Path(first["history"]).parent
    assert upheld("show", folder).status == 0
    assert upheld("replay", folder / "stress.json").status == 1


@pytest.mark.slow
def test_a_failure_is_kept_among_the_runs_and_is_the_latest(upheld: Callable[..., Any]) -> None:
    folder = Path(
        json.loads(upheld("stress", f"{OBJECTS}:HastyQueue", "--model", "queue", "--json").out)["history"]
    ).parent
    (kept,) = json.loads(upheld("runs", "--json").out)["runs"]
    assert (kept["system"], kept["run"], kept["seed"]) == ("stress", folder.name, None)
    assert kept["verdicts"] == {"queue": "refuted"}
    assert folder.name in upheld("runs").out
    assert json.loads(upheld("show", "latest", "--json").out)["path"] == str(folder / "history.jsonl")


def test_what_is_right_is_upheld(upheld: Callable[..., Any]) -> None:
    result = upheld("stress", "queue:Queue", "--model", "queue", "--runs", "20")
    assert result.status == 0
    assert "✓ upheld     queue:Queue" in result.out


def test_what_proves_nothing_is_undecided(upheld: Callable[..., Any]) -> None:
    result = upheld("stress", "queue:SimpleQueue", "--model", "queue", "--runs", "20")
    assert result.status == 3
    assert "nothing was proven: no thread can be switched inside SimpleQueue" in " ".join(result.out.split())


MISUSE = {
    "no factory": ((), "pass a class or a factory, as in `upheld stress"),
    "no object": ((f"{OBJECTS}:Nothing", "--model", "queue"), "has no 'Nothing'; it defines Counter"),
    "no module": (("nowhere:Queue", "--model", "queue"), "no module named nowhere"),
    "no name": ((str(OBJECTS), "--model", "queue"), "use file.py:Name or module:Name"),
    "another model": (("threading:Event", "--model", "queue"), "has no method for enqueue of the model queue"),
    "no such model": (("queue:Queue", "--model", "heap"), "there is no model 'heap'"),
    "no such method": (("queue:Queue", "--model", "queue", "--call", "dequeue=take"), "Queue has no 'take'"),
    "no plan": (("--replay", "nothing.json"), "cannot read the plan"),
}


@pytest.mark.parametrize("case", MISUSE)
def test_misuse_is_answered_with_what_to_do(case: str, upheld: Callable[..., Any]) -> None:
    arguments, answer = MISUSE[case]
    result = upheld("stress", *arguments)
    assert (result.status, result.out) == (2, "")
    assert answer in result.err
