"""A test that only checks a history does not pay for the simulator."""

import subprocess
import sys

import pytest

TEST = """
import sys

import pytest

from upheld import parse

def test_it(check_history, record):
    with record() as recorder:
        pass
    history = parse("0 invoke write 1\\n0 ok write\\n1 invoke read\\n1 ok read 1")
    check_history(history, "register")
    with pytest.raises(pytest.fail.Exception):
        check_history(str(recorder.path), "register")
    assert not [name for name in sys.modules if name.startswith(("upheld.harness.simulator", "upheld.impl"))]
"""


@pytest.mark.slow
def test_check_history_does_not_import_the_simulator(tmp_path):
    (tmp_path / "test_it.py").write_text(TEST)
    done = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
