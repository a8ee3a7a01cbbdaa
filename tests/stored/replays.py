"""Replays the saved runs of earlier releases."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any


def list_runs(store: Path) -> list[str]:
    """Return the folders of a store's runs, relative to the folder that contains the store."""
    return sorted(path.parent.relative_to(store.parent).as_posix() for path in store.glob("*/*/plan.json"))


def replay(run: Path, upheld: Callable[..., Any]) -> dict[str, Any]:
    """Replay a failure on its unchanged program, assert that it does not pass, and return the JSON output."""
    done = upheld("replay", run, "--json", "--trust")
    assert done.status in {1, 3}, done
    return json.loads(done.out)
