"""The saved runs of a Go server replay. These tests belong to `tox -e go-servers`.

`commands.txt` opens and shows the same runs, which needs no Go.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from server_runs import compare_with_plan, list_runs, read_plan, replay

from upheld.harness.campaigns.toolchain import find_toolchain_changes
from upheld.harness.programs.go.package import GoPackage

pytestmark = [
    pytest.mark.long,  # the first build compiles the standard library
    pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed"),
    pytest.mark.linux("simulates a Go server"),
]

HERE = Path(__file__).parent
STORE = HERE / "kept" / "9e169eb2-go"


@pytest.mark.parametrize("run", list_runs(STORE))
def test_a_saved_run_replays_with_its_digest_and_anomaly(run: str, upheld: Callable[..., Any], tmp_path: Path) -> None:
    shutil.copytree(STORE, tmp_path / STORE.name)
    server = shutil.copytree(HERE / "programs" / "go_server", tmp_path / "go_server")
    plan = read_plan(Path(run))
    replayed = replay(Path(run), upheld)
    changes = find_toolchain_changes(plan["expect"]["toolchain"], GoPackage(server, (".",)))
    compare_with_plan(replayed, plan, changes)
