"""A module that a run imports keeps a reading of that run's clock, so a failure at an earlier time proves nothing."""

import sys

import pytest

from upheld import Undecided, Upheld, stress

UPTIME = """
import time
STARTED = time.monotonic()

def uptime():
    return time.monotonic() - STARTED
"""


@pytest.mark.slow
@pytest.mark.parametrize(("uptime_min", "expected"), [(-1, Undecided), (float("-inf"), Upheld)])
def test_a_module_that_a_run_imports_is_not_refuted_at_the_real_time(
    tmp_path, monkeypatch, request, uptime_min, expected
):
    (tmp_path / "late_uptime.py").write_text(UPTIME)
    monkeypatch.syspath_prepend(tmp_path)
    request.addfinalizer(lambda: sys.modules.pop("late_uptime"))

    class Register:
        def __init__(self):
            import late_uptime

            self.uptime, self.value = late_uptime.uptime, None

        def write(self, value):
            self.value = value if self.uptime() > uptime_min else None

        def read(self):
            return self.value

    verdict = stress(Register, "register", runs=10).verdict
    assert isinstance(verdict, expected), verdict
