"""Replays the saved runs of servers, whose digests depend on the build and on the computer."""

from __future__ import annotations

import json
import platform
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest


def list_runs(store: Path) -> list[str]:
    """Return the folders of a store's runs, relative to the folder that contains the store."""
    return sorted(path.parent.relative_to(store.parent).as_posix() for path in store.glob("*/*/plan.json"))


def read_plan(run: Path) -> dict[str, Any]:
    return json.loads((run / "plan.json").read_text())


def replay(run: Path, upheld: Callable[..., Any]) -> dict[str, Any]:
    """Replay a run, assert that it gets a verdict, and return the JSON output."""
    done = upheld("replay", run, "--exact", "--json")
    assert done.status in {0, 1, 3}, done
    replayed = json.loads(done.out)
    assert replayed["expected"] == read_plan(run)["expect"]["digest"]
    return replayed


def anomalies_of(replayed: dict[str, Any]) -> dict[str, str]:
    return {claim["id"]: claim["anomaly"] for claim in replayed["claims"]}


def compare_with_plan(replayed: dict[str, Any], plan: dict[str, Any], toolchain_changes: Sequence[str]) -> None:
    """Assert that a replay has the plan's anomalies and digest. Skip the test if the toolchain or Python differs."""
    if toolchain_changes:
        pytest.skip(f"the run replays, but its digest is compared only with {', '.join(toolchain_changes)}")
    if plan["python"]["versions"]["python"] != platform.python_version():
        pytest.skip("the run replays, but its clients depend on the version of Python")
    assert anomalies_of(replayed) == plan["expect"]["anomaly"]
    assert replayed["digest"] == plan["expect"]["digest"]
