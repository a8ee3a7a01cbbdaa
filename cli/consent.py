"""Asks before a replay runs code that came with a run from elsewhere."""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Annotated, TypeVar

import click

from ..histories.masking import redact
from .parameters import Option
lazy from ..harness.consent import ConsentError
lazy from ..harness.world import ReplayOptions

T = TypeVar("T")

TrustOption = Annotated[bool, Option("--trust", help="Run code that came with a run from elsewhere, without asking.")]


def with_consent(work: Callable[[ReplayOptions], T], options: ReplayOptions, plan: Path, *, trust: bool) -> T:
    """Call `work`, which replays the plan. If it needs consent, ask in the terminal and call it again.

    Raises:
        ConsentError: There is no terminal, or the user declines.
    """
    try:
        return work(options if trust else replace(options, untrusted=plan.absolute()))
    except ConsentError as error:
        has_terminal = all(stream and stream.isatty() for stream in (sys.stdin, sys.stderr))
        if not has_terminal or not click.confirm(f"upheld: {redact(error.problem)}\nRun that code?", err=True):
            raise
    return work(options)
