"""Helpers for table-driven tests of trace checkers.

Example:
    @pytest.mark.parametrize(("text", "expected"), cases(
        ("one leader per term", "n1 leads 1; n2 leads 2", "upheld"),
        ("two leaders in one term", "n1 leads 1; n2 leads 1", "two-leaders"),
    ))
    def test_a_term_has_at_most_one_leader(text: str, expected: str) -> None:
        assert outcome(ElectionSafety().check(trace(text))) == expected
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

import pytest

from upheld.checkers.verdict import Refuted, Verdict, verdict_name
from upheld.histories.errors import UsageError
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Value, freeze

MS = 1_000_000


def trace(text: str, *, nodes: Sequence[str] | None = None) -> Trace:
    """Parse a trace from notes such as `n1 leads 3`, separated by newlines or semicolons.

    Facts are bare words or JSON without spaces, and `#` starts a comment. Each note advances the clock by one
    millisecond; a prefix such as `@250` sets it.

    Args:
        text: The notes.
        nodes: The nodes of the cluster. Default: those that have a note.

    Raises:
        UsageError: A note has no kind, or a time is not a whole number.
    """
    notes: list[Note] = []
    clock = 0
    for line in text.replace(";", "\n").splitlines():
        tokens = line.split("#")[0].split()
        clock = _clock(tokens, clock)
        if tokens:
            notes.append(_note(clock, tokens))
    return Trace(notes, nodes=sorted({note.node for note in notes}) if nodes is None else nodes)


def outcome(verdict: Verdict) -> str:
    """Return `upheld`, `undecided`, or the anomaly kind if the verdict is refuted."""
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


def explanation(verdict: Verdict) -> str:
    """Return the explanation of a refutation. Any other verdict fails the test."""
    assert isinstance(verdict, Refuted), f"expected a refutation, got {verdict}"
    return str(verdict.anomaly)


def cases(*rows: tuple[str, str, str]) -> list[Any]:
    """Convert rows of (test id, trace text, expected outcome) to pytest parameters for `text` and `expected`."""
    return [pytest.param(text, expected, id=name) for name, text, expected in rows]


def _clock(tokens: list[str], clock: int) -> int:
    if not tokens or not tokens[0].startswith("@"):
        return clock + bool(tokens)
    digits = tokens.pop(0)[1:]
    if not digits.isdigit():
        raise UsageError(f"'@{digits}' is not a whole number of milliseconds")
    return int(digits)


def _note(clock: int, tokens: Sequence[str]) -> Note:
    if len(tokens) < 2:
        raise UsageError(f"note '{tokens[0]}' has no kind; write NODE KIND [FACT...]")
    return Note(clock * MS, tokens[0], tokens[1], tuple(map(_fact, tokens[2:])))


def _fact(text: str) -> Value:
    try:
        return freeze(json.loads(text))
    except json.JSONDecodeError:
        return text
