"""An exception in the code that performs an executable's system calls is not a crash of the node."""

import shutil
import subprocess
import sys

import pytest

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

BROKEN_SYSTEM_CALL = """
from upheld import Service
from upheld.harness.services.runtime.core.link import LINK

if LINK.name == "n1":
    from upheld.harness.services.runtime.executable import server

    server.perform = None

SERVICE = Service.from_command("{sleep} 100", lambda call: None, nodes=1, port=7000)
"""


def test_an_error_in_a_system_call_is_status_2(tmp_path):
    (tmp_path / "broken.py").write_text(BROKEN_SYSTEM_CALL.format(sleep=shutil.which("sleep")))
    command = [sys.executable, "-m", "upheld", "run", "broken.py", "--jobs", "1", "--runs", "1"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == 2
    assert "internal error while simulating n1" in result.stderr
