"""`upheld generate`: what it writes is a history, and `upheld check` finds what was planted."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any


def test_what_was_planted_is_refuted_and_nothing_else(upheld: Callable[..., Any]) -> None:
    for options, status in (([], 0), (["--anomaly", "stale-read"], 1)):
        assert upheld("generate", "made.jsonl.gz", "--operations", "60", "--seed", "4", *options).status == 0
        assert upheld("check", "made.jsonl.gz").status == status


def test_a_checker_is_told_from_an_unknown_model(upheld: Callable[..., Any]) -> None:
    result = upheld("generate", "--model", "set-full")
    assert (result.status, result.out) == (2, "")
    assert "set-full is a checker for `upheld check`" in result.err


def test_standard_output_is_for_pipes(upheld: Callable[..., Any]) -> None:
    made = upheld("generate", "--model", "queue", "--anomaly", "duplicate", "--operations", "20").out
    result = upheld("check", "-", stdin=made.encode())
    assert result.status == 1
    assert "of queue" in result.out


def test_an_anomaly_that_does_not_fit_is_misuse_and_leaves_no_file(upheld: Callable[..., Any]) -> None:
    result = upheld("generate", "made.jsonl", "--model", "stack", "--anomaly", "stale-read")
    assert result.status == 2
    assert (
        "cannot plant 'stale-read' in stack; available anomalies: duplicate, lost-element, out-of-order, phantom"
        in result.err
    )
    assert not Path("made.jsonl").exists()


def test_zstandard_is_written_and_read(upheld: Callable[..., Any]) -> None:
    assert upheld("generate", "made.jsonl.zst", "--operations", "9").status == 0
    assert Path("made.jsonl.zst").read_bytes().startswith(b"\x28\xb5\x2f\xfd")
    assert upheld("check", "made.jsonl.zst").status == 0
