"""Signals in a Python node, compared with the real system."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from service_runs import results, run

pytestmark = pytest.mark.linux("runs simulated services")

PROGRAM = Path(__file__).parent / "programs" / "signal_behaviors.py"


def test_signals_act_as_on_linux(tmp_path):
    real = json.loads(subprocess.check_output([sys.executable, PROGRAM], cwd=tmp_path))
    for seed in range(3):
        assert json.loads(*results(run(PROGRAM.name, "observe", seed=seed))) == real
