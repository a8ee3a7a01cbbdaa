"""A driver that is a process: its answers, its mistakes, and its end."""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import psutil
import pytest

from upheld import UsageError
from upheld.harness.model_based.drivers.implementation import StepFailed
from upheld.harness.model_based.drivers.process_driver import ProcessDriver

pytestmark = pytest.mark.posix("its drivers are shell scripts")

Connect = Callable[..., ProcessDriver]

START = """read line; echo '{"state": {"pid": '$$'}}'; read line;"""
"""A shell script that answers the start, and reads the first step."""


@pytest.fixture
def connect(tmp_path: Path) -> Iterator[Connect]:
    drivers: list[ProcessDriver] = []

    def start(script: str | list[str], seconds: float = 30.0) -> ProcessDriver:
        drivers.append(ProcessDriver(["sh", "-c", script] if isinstance(script, str) else script, tmp_path, seconds))
        return drivers[-1]

    yield start
    for driver in drivers:
        driver.close()


@pytest.mark.slow
def test_requests_are_plain_json(connect: Connect) -> None:
    driver = connect("""while read -r line; do echo '{"state": '"$line"', "error": null}'; done""")
    assert driver.start({}) == {"type": "start", "arguments": {}}
    arguments = {"set": frozenset({10, 9}), "map": {1: "a"}, "pairs": {(1, 2): True}, "long": "x" * 200_000}
    assert driver.step("send", arguments) == {
        "type": "step",
        "action": "send",
        "arguments": {"set": [9, 10], "map": {"1": "a"}, "pairs": [[[1, 2], True]], "long": "x" * 200_000},
    }


def test_one_process_serves_many_behaviors(connect: Connect) -> None:
    driver = connect("""while read line; do echo started >&2; echo '{"state": {"pid": '$$'}}'; done""")
    assert driver.start({}) == driver.start({})
    assert driver.standard_error()[1:] == ["  started"]


@pytest.mark.parametrize(
    ("script", "kind", "reason"),
    [
        pytest.param("""echo '{"refused": "frozen"}'""", "refused", "frozen", id="refused"),
        pytest.param("""echo '{"refused": true}'""", "refused", "no reason", id="refused without a reason"),
        pytest.param("""echo '{"error": "no disk", "state": {}}'""", "raised", "no disk", id="error"),
        pytest.param("""echo '{"error": "", "state": null}'""", "raised", "no reason", id="empty error"),
        pytest.param(
            """echo '{"error": "", "refused": "full"}'""", "refused", "full", id="refused beside an empty error"
        ),
        pytest.param("echo panic >&2; exit 3", "exited", "status 3\n.*standard error:\n  panic", id="exit"),
        pytest.param("sleep 60", "timed-out", "no answer after 0.4 s", id="hang"),
    ],
)
@pytest.mark.slow
def test_the_process_is_started_again_after_a_failure(connect: Connect, script: str, kind: str, reason: str) -> None:
    driver = connect(START + script, 0.4 if kind == "timed-out" else 30)
    first = driver.start({})
    with pytest.raises(StepFailed) as failure:
        driver.step("send", {})
    assert failure.value.kind == kind
    assert re.search(reason, failure.value.reason)
    assert driver.start({}) != first


BUFFERED = [sys.executable, "-IS", "-c", "import sys\nfor line in sys.stdin: print('{\"state\": {}}')"]

MISTAKES: dict[str, tuple[str | list[str], str]] = {
    "no such program": (["./nowhere"], "cannot be started: No such file"),
    "does not compile": ("echo 'syntax error' >&2; exit 2", "status 2 before it answered(?s:.*)syntax error"),
    "log line": (START + "echo listening", "'listening', which is not one line of JSON"),
    "bare state": (START + """echo '{"balance": 1}'""", 'answer with {"state"'),
    "empty error": (START + """echo '{"state": {}, "error": ""}'""", 'empty "error".*omitempty'),
    "empty refusal": (START + """echo '{"state": {}, "refused": ""}'""", 'empty "refused"'),
    "unknown key": (START + """echo '{"state": {}, "err": "x"}'""", 'unknown key "err"'),
    "array": (START + "echo '[1]'", 'answer with {"state"'),
    "unsupported": (START + """echo '{"unsupported": "no such action"}'""", "does not support .*send"),
    "two answers": ("""read line; printf '{"state": {}}\\n{"state": {}}\\n'; read line""", "without a request"),
    "slow: no newline": ("""read line; printf '{"state": {}}'; read line""", "no newline"),
    "slow: no flush": (BUFFERED, "flush"),
    "slow: silence": ("cat > /dev/null", "did not answer"),
}


@pytest.mark.parametrize("case", MISTAKES)
@pytest.mark.sampled
def test_a_mistake_in_the_protocol_is_a_usage_error(connect: Connect, case: str) -> None:
    script, message = MISTAKES[case]
    driver = connect(script, 0.15 if case.startswith("slow") else 30)
    with pytest.raises(UsageError, match=message):
        (driver.start({}), driver.step("send", {}))


SERVE = """while read line; do echo 'DATA RACE' >&2; echo '{"state": {}}'; done; """


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        pytest.param(SERVE, "", id="clean exit"),
        pytest.param(SERVE + "echo bye; sleep 0.7; exit 66", "(?s)unchecked run exit.*status 66.*DATA RACE", id="race"),
        pytest.param("""read line; echo '{"state": {}}'""", "", id="one behavior for each process"),
        pytest.param(
            """read line; echo '{"state": {}}'; exit 3""", "unchecked run exit: between.*3", id="failing each time"
        ),
        pytest.param(SERVE + "sleep 60", "ignored run killed.*", id="no exit"),
    ],
)
@pytest.mark.slow
def test_the_exit_status_is_accounted_for(connect: Connect, script: str, expected: str) -> None:
    driver = connect(script, 0.4 if "killed" in expected else 30)
    assert driver.start({}) == driver.start({})
    assert re.fullmatch(expected, "".join(f"{entry.treatment} {entry}" for entry in driver.finish()))


def test_closing_ends_the_whole_process_group(connect: Connect) -> None:
    driver = connect("""sleep 60 > /dev/null & read line; echo '{"state": {"pid": '$!'}}'; read line""")
    grandchild = psutil.Process(driver.start({})["pid"])
    driver.close()
    with pytest.raises(psutil.NoSuchProcess):
        wait_for_end(grandchild)


def wait_for_end(process: psutil.Process) -> None:
    for _ in range(1000):
        if process.status() == psutil.STATUS_ZOMBIE:
            raise psutil.NoSuchProcess(process.pid)
        time.sleep(0.01)
