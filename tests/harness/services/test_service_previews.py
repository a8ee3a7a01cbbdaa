"""The account of a service's failure is shown before the long wait that confirms it."""

import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from upheld.harness.campaigns.judging import Judge
from upheld.harness.services.late_work import LONG_WAIT

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

FILE = Path(__file__).resolve().parent / "programs" / "mailer.py"
LOST = ("run", f"{FILE}:VOLATILE", "--runs", "1")
COMMAND = (sys.executable, "-m", "upheld", *LOST)
INLINE = ("--executor", "inline")
MARK = "not yet confirmed"
EVENT = "crash: the process is killed"


def test_lost_work_is_shown_on_standard_error_before_the_long_wait(upheld, capsys, monkeypatch):
    printed_before_waits = []
    run_once = Judge.run_once

    def record(judge, plan, **options):
        if LONG_WAIT in plan.settings:
            printed_before_waits.append(capsys.readouterr())
        return run_once(judge, plan, **options)

    monkeypatch.setattr(Judge, "run_once", record)
    result = upheld(*LOST, *INLINE)
    early = printed_before_waits[0]
    assert early.out == ""
    assert EVENT in early.err.partition(MARK)[2]
    assert (result.status, result.out.count(EVENT)) == (1, 1)
    assert MARK not in result.out + result.err
    assert "withdrawn" not in result.err


def test_the_preview_of_a_worker_process_precedes_the_result(tmp_path):
    command = [*COMMAND, "--executor", "local", "--jobs", "2"]
    done = subprocess.run(
        command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", check=False
    )
    preview, _, result = done.stdout.partition("✗ refuted")
    assert EVENT in preview.partition(MARK)[2], done.stdout
    assert (done.returncode, done.stdout.count(MARK), result.count(EVENT)) == (1, 1, 1)


def test_the_preview_of_late_work_is_withdrawn(upheld):
    result = upheld("run", f"{FILE}:LATE", "--runs", "1", *INLINE)
    assert "the account above is withdrawn" in result.err.partition(MARK)[2]
    assert (result.status, "refuted" in result.out) == (0, False)


def test_a_terminal_gets_the_events_once(tmp_path):
    ours, theirs = os.openpty()
    environment = {**os.environ, "TERM": "xterm", "NO_COLOR": "1", "COLUMNS": "120"}
    chunks = []
    with subprocess.Popen([*COMMAND, *INLINE], cwd=tmp_path, env=environment, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        with suppress(OSError):  # Linux ends a terminal's output with EIO
            while chunk := os.read(ours, 4096):
                chunks.append(chunk)
    os.close(ours)
    screen = b"".join(chunks).decode()
    assert (process.returncode, screen.count(EVENT)) == (1, 1), screen
    assert screen.index(MARK) < screen.index(EVENT) < screen.index("events: as above")


@pytest.mark.parametrize("option", ["--quiet", "--json"])
def test_output_for_programs_has_no_preview(upheld, option):
    result = upheld(*LOST, *INLINE, option)
    assert result.status == 1
    assert MARK not in result.out + result.err
    assert EVENT not in result.err


def test_a_preview_masks_secrets(upheld, monkeypatch):
    secret = "q7Zx-41vK-m2Pw" * 12  # so long that the account cuts it
    monkeypatch.setenv("MAIL_TOKEN", secret)
    result = upheld("run", f"{FILE}:WITH_TOKEN", "--runs", "1", *INLINE)
    preview = result.err.partition(MARK)[2]
    assert "a letter of ***" in preview
    assert '["call", "***' in preview
    assert secret[:14] not in result.out + result.err
