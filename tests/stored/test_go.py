"""Go nodes still build, and their saved runs replay. These tests belong to `tox -e go`.

`test_runs.py` opens and shows the same runs, which needs no Go.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from fields import broken, fields, read
from replays import list_runs, replay

from upheld.harness.programs.bridge.pool import forget_programs

pytestmark = [
    pytest.mark.long,  # the first build compiles the runtime
    pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed"),
    pytest.mark.linux("runs Go in virtual time"),
]

HERE = Path(__file__).parent
STORE = HERE / "kept" / "1305a544-go"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path) -> Iterator[None]:
    shutil.copytree(STORE, tmp_path / STORE.name)
    shutil.copytree(HERE / "programs" / "go", tmp_path / "go")
    yield
    forget_programs()


def test_a_node_that_uses_every_name_of_sim_is_upheld(upheld: Callable[..., Any]) -> None:
    options = "--claim linearizable --claim no_exceptions --faults crash --runs 3 --executor inline --json"
    done = upheld("conform", "linearizable-store", "--bin", "go/store", *options.split())
    assert done.status == 0, done
    result = json.loads(done.out)
    assert result["has_goroutines"]
    assert list(broken(read((HERE / "fields.txt").read_text()), fields([("conform", result)]))) == []


@pytest.mark.parametrize("run", list_runs(STORE))
def test_a_saved_failure_is_still_refuted(run: str, upheld: Callable[..., Any]) -> None:
    assert replay(Path(run), upheld)["verdict"] == "refuted"


@pytest.mark.parametrize(
    "command",
    [
        pytest.param(
            ("conform", "linearizable-store", "--bin", "go/store unsynced", "--faults", "crash", "-x"), id="conform"
        ),
        pytest.param(("maelstrom", "-w", "unique-ids", "--bin", "go/ids", "--shrink-starts", "1"), id="maelstrom"),
    ],
)
def test_a_replay_names_a_changed_processor_and_does_not_blame_the_code(
    command: tuple[str, ...], upheld: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.explainer.Explainer.shrink", lambda *_, **__: None)
    done = upheld(*command)
    assert done.status == 1, done
    path = Path("runs/latest/plan.json").resolve()
    assert "was saved with" not in upheld("replay", path, "--exact", "--trust").err

    plan = json.loads(path.read_text())
    assert (
        plan["expect"]["toolchain"]["GOVERSION"]
        == subprocess.check_output(["go", "env", "GOVERSION"], text=True).strip()
    )
    plan["expect"]["toolchain"]["processor"] = "Z80"
    plan["expect"]["digest"] = "0" * 32
    path.write_text(json.dumps(plan))
    done = upheld("replay", path, "--exact", "--trust")
    assert done.status == 1, done
    assert "the run was saved with processor Z80 (now " in done.err
    assert not re.search("has changed|program changed|unchanged", done.out + done.err)
