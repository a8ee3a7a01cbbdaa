"""Run pytest, and then repeat each failed test once, alone: `python tests/repeat_failed.py PYTEST_ARGUMENTS`.

Many slow tests wait for processes and timers, so they can fail by chance when the other workers keep the machine busy.
The exit status is 0 if every failed test passes in a fresh process. All failed tests are named at the end.

A failure is final if it is in a test of determinism, where a difference that shows only sometimes is the bug itself.
So is whatever else goes wrong: a worker that dies, an error during collection or a run that stops early.
"""

from __future__ import annotations

import re
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

REPEATS_MAX = 20
"""If more tests fail, that is not by chance, and none is repeated."""

DETERMINISM_NAMES = re.compile(r"determinis|digest|replay|^tests/stored/")
"""A test whose path or name matches is a test of determinism. The others have the marker `determinism`."""

REAL_SERVER_TESTS = "tests/harness/test_servers"
"""A replay on real servers may differ, so in these files only the marker counts."""


class Failures:
    """A pytest plugin that records the failures of a session."""

    session: pytest.Session

    def __init__(self) -> None:
        self.reports: list[pytest.TestReport] = []
        self.was_interrupted = False

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        self.session = session

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.failed:
            self.reports.append(report)

    def pytest_keyboard_interrupt(self) -> None:
        """Note an interrupt, or a call of `pytest.exit`, which can set any status."""
        self.was_interrupted = True

    def are_all_in_tests(self) -> bool:
        """Return whether the session ran to its end, and nothing failed outside the tests."""
        if self.was_interrupted or self.session.shouldfail:
            return False
        # The session also counts the errors of collection.
        return self.session.testsfailed == len(self.reports) > 0


def is_determinism_test(report: pytest.TestReport) -> bool:
    if "determinism" in report.keywords:
        return True
    test = report.nodeid.partition("[")[0]
    return not test.startswith(REAL_SERVER_TESTS) and DETERMINISM_NAMES.search(test) is not None


def find_reason_not_to_repeat(report: pytest.TestReport) -> str | None:
    # pytest-xdist reports the death of a worker as a failure outside these phases.
    if report.when not in ("setup", "call", "teardown"):
        return "its worker died"
    if is_determinism_test(report):
        return "it tests determinism"
    return None


def passes_alone(test: str, config: pytest.Config) -> bool:
    """Run one test in a fresh process with the options of `config`, and return whether it passed."""
    options = [argument for argument in config.invocation_params.args if argument not in config.args]
    with tempfile.TemporaryDirectory() as folder:
        results = Path(folder) / "results.xml"
        # Without `-m ""`, a case of a sampled test would be deselected: alone it is the first case, which is not slow.
        alone = ["-n", "0", "-m", "", "--junit-xml", str(results), f"{config.rootpath}/{test}"]
        status = subprocess.call([sys.executable, "-m", "pytest", *options, *alone])
        if status != pytest.ExitCode.OK or not results.exists():
            return False
        # A test that is skipped has not passed.
        return ET.parse(results).find(".//skipped") is None


def main(arguments: list[str]) -> int:
    failures = Failures()
    status = pytest.main(arguments, plugins=[failures])
    if status != pytest.ExitCode.TESTS_FAILED or not failures.are_all_in_tests():
        return status

    # A test has more than one report if, for example, its teardown fails too.
    tests = list(dict.fromkeys(report.nodeid for report in failures.reports))
    if len(tests) > REPEATS_MAX:
        print(f"{len(tests)} tests failed; none is repeated if more than {REPEATS_MAX} fail")  # noqa: T201
        return status
    final = {report.nodeid: reason for report in failures.reports if (reason := find_reason_not_to_repeat(report))}

    summary = []
    passed = 0
    for test in tests:
        if test in final:
            summary.append(f"FAILED, and not repeated because {final[test]}: {test}")
            continue
        print(f"\nRepeating alone: {test}", flush=True)  # noqa: T201
        if passes_alone(test, failures.session.config):
            summary.append(f"FLAKY, passed when repeated alone: {test}")
            passed += 1
        else:
            summary.append(f"FAILED, and did not pass when repeated alone: {test}")
    print("", *summary, sep="\n")  # noqa: T201
    return pytest.ExitCode.OK if passed == len(tests) else status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
