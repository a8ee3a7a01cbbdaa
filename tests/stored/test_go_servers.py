"""The saved runs of a Go server replay. These tests belong to `tox -e go-servers`.

`test_runs.py` opens and shows the same runs, which needs no Go.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from replays import list_runs, replay

pytestmark = [
    pytest.mark.long,  # the first build compiles the standard library
    pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed"),
    pytest.mark.linux("simulates a Go server"),
]

HERE = Path(__file__).parent
STORE = HERE / "kept" / "9e169eb2-go"


@pytest.mark.parametrize("run", list_runs(STORE))
def test_a_saved_failure_is_still_refuted(run: str, upheld: Callable[..., Any], tmp_path: Path) -> None:
    shutil.copytree(STORE, tmp_path / STORE.name)
    shutil.copytree(HERE / "programs" / "go_server", tmp_path / "go_server")
    assert replay(Path(run), upheld)["verdict"] == "refuted"
