"""`upheld check --follow`."""

from __future__ import annotations

import subprocess
import time

import pytest

WRITE = "0 invoke write 7\n0 ok write\n"


@pytest.mark.slow
def test_it_waits_for_the_end_of_a_line_and_stops_at_the_violation(start, tmp_path) -> None:
    path = tmp_path / "growing.txt"
    path.write_text(f"{WRITE}1 invoke read\n1 ok read 7")
    with start("check", "--follow", path, "--timeout", "120") as process, path.open("a") as file:
        time.sleep(1)
        print("7", file=file, flush=True)
        out, _ = process.communicate(timeout=100)
    assert process.returncode == 1
    assert b"read() must return 7; it returned 77" in out


@pytest.mark.slow
def test_the_end_of_a_pipe_is_the_end_of_the_history(start) -> None:
    with start("check", "--follow", "-", stdin=subprocess.PIPE) as process:
        process.communicate(f"{WRITE}1 invoke read\n1 ok read 7\n".encode(), timeout=100)
    assert process.returncode == 0


def test_a_file_that_stays_empty_proves_nothing(upheld, tmp_path) -> None:
    (tmp_path / "empty").touch()
    assert upheld("check", "--follow", tmp_path / "empty", "--timeout", "0.1").status == 3


def test_what_cannot_be_followed_is_refused(upheld, tmp_path) -> None:
    (tmp_path / "one").touch()
    for more in (["two"], ["--consistency", "causal"], ["--order", "time"]):
        assert upheld("check", "--follow", tmp_path / "one", *more).status == 2


def test_it_says_that_a_line_without_an_end_was_not_judged(upheld, tmp_path) -> None:
    (tmp_path / "torn").write_text(f"{WRITE}1 invoke read\n1 ok read 8")
    assert (
        "the last line is incomplete and was not checked"
        in upheld("check", "--follow", tmp_path / "torn", "--timeout", "0.1").out
    )
