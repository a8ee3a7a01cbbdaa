"""The saved runs of two static C servers replay. One has threads, and the other forks.

`test_runs.py` opens and shows the same runs, which needs no compiler.
"""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from replays import list_runs, replay

from upheld.harness.services.description import stub

pytestmark = [
    pytest.mark.slow,
    pytest.mark.linux("simulates executables"),
    pytest.mark.skipif(not stub.is_supported(), reason="needs Linux on x86-64"),
    pytest.mark.skipif(not stub.STUB.exists(), reason="upheld was installed without the stub"),
    pytest.mark.skipif(not shutil.which("cc"), reason="needs a C compiler"),
]

HERE = Path(__file__).parent
STORE = HERE / "kept" / "8af9597c-c"

COMPILE = ("cc", "-static", "-pthread", "-O1", "-s")
"""Without symbols and debug information, an executable is the same in whichever folder it is built."""


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with the saved runs and the built servers."""
    folder = tmp_path_factory.mktemp("project").resolve()
    shutil.copytree(STORE, folder / STORE.name)
    servers = shutil.copytree(HERE / "programs" / "c_servers", folder / "c_servers")

    # Only an empty program may cause a skip, so that an error in a server fails the tests.
    (folder / "empty.c").write_text("int main(void) { return 0; }\n")
    trial = subprocess.run([*COMPILE, "empty.c"], cwd=folder, capture_output=True, text=True, check=False)
    if trial.returncode:
        pytest.skip(f"needs a static C library: {trial.stderr.strip()}")

    for source in servers.glob("*.c"):
        subprocess.run([*COMPILE, source.name, "-o", source.stem], cwd=servers, check=True)
    return folder


@pytest.mark.parametrize("run", list_runs(STORE))
def test_a_saved_failure_is_still_refuted(run: str, project: Path, upheld: Callable[..., Any]) -> None:
    assert replay(project / run, upheld)["verdict"] == "refuted"
