"""One test, one campaign: what the marker `upheld` asks for, and how it ends in words."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Literal

import msgspec
import pytest
from rich.console import Console, Group, RenderableType

from ..claims.registry import Registry, load, open_registry
from ..claims.results import ClaimResult
from ..claims.verification import verify
from ..harness.campaigns.engines import engine
from ..harness.campaigns.options import Options
from ..harness.campaigns.store import Store
from ..harness.plan import Fences
from ..histories.errors import UsageError
from ..reports.tables import claim_row


class Asked(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The arguments of `@pytest.mark.upheld(...)`.

    Attributes:
        system: its name, its module, or its file, which is looked for beside the test; by default the file of the test.
        claims: ids of claims; by default all that its reference must have.
        variant: which way to build it.
        mutant: what to break in it: the name of a mutant, or several joined by `+`.
        expect: `refuted` where the test passes when the claims fail: each that is named, or any where none is. So a suite
            shows that its claims catch a mutant.
        runs: how many judged runs each claim needs.
        jobs: processes; with one, everything runs in that of the test, and a seed that hangs takes the test with it.
        fences: `virtual` for nodes that have clocks and dice of their own.
        undecided: what becomes of the test when nobody knows: `fail` or `skip`. It never passes.
    """

    system: str = ""
    claims: str | tuple[str, ...] = ()
    variant: str = "reference"
    mutant: str = ""
    expect: Literal["upheld", "refuted"] = "upheld"
    runs: int = 200
    jobs: int = 1
    fences: Fences = "strict"
    undecided: Literal["fail", "skip"] = "fail"


def asked(marks: Sequence[pytest.Mark], file: Path, runs: int | None) -> Asked:
    """What the markers of a test in this file ask for, the closest first.

    What one of them leaves open is taken from the next, so a class can name the system, and its tests the claims. `runs`
    takes the place of their own number.

    Raises:
        UsageError: the marker has no such argument, or no such value for it.
    """
    told = {name: value for mark in reversed(marks) for name, value in mark.kwargs.items()}
    known = f"The arguments of @pytest.mark.upheld are {', '.join(Asked.__struct_fields__)}, each by its name"
    if any(mark.args for mark in marks):
        raise UsageError(known)
    try:
        found = msgspec.convert({**told, **({"runs": runs} if runs else {})}, Asked)
    except msgspec.ValidationError as error:
        raise UsageError(f"{error}. {known}") from error
    return msgspec.structs.replace(found, system=beside(found.system, file))


def beside(system: str, file: Path) -> str:
    """The system that a test in this file means: files are looked for beside it, and the file itself is meant by ""."""
    return str((file.parent / (system or file.name)).resolve()) if system.endswith(".py") or not system else system


def registry_of(system: str) -> Registry:
    """Where a system is found: a file has a registry of its own, and need not wait for all others."""
    return Registry((load(system),)) if system.endswith(".py") else open_registry([system])


docket_of = registry_of
"""Another name for it, which test suites may use."""


def hold(told: Asked, *, seed: int, store: Path) -> list[ClaimResult]:
    """Put the claims to the test; answers those that are not what the test expects.

    Raises:
        UsageError: there is no such system, claim, variant or mutant, or a claim says nothing about it.
        NondeterministicRun: the system is not deterministic.
    """
    judged = judge(told, seed=seed, store=store)
    unexpected = [row for row in judged if row.verdict != told.expect]
    is_caught = told.expect == "refuted" and not told.claims and len(unexpected) < len(judged)
    return [] if is_caught else unexpected


def judge(told: Asked, *, seed: int, store: Path) -> list[ClaimResult]:
    """Put the claims to the test; answers what came of each.

    Raises:
        UsageError: there is no such system, claim, variant or mutant, or a claim says nothing about it.
        NondeterministicRun: the system is not deterministic.
    """
    registry = registry_of(told.system)
    mutants = tuple(filter(None, told.mutant.split("+")))
    registry.system(told.system).variant(told.variant, mutants)
    named = [told.claims] if isinstance(told.claims, str) else told.claims
    options = Options(
        mutants=mutants,
        runs=told.runs,
        engine=engine("inline" if told.jobs == 1 else "local", jobs=told.jobs),
        seed=seed,
        fences=told.fences,
        store=Store(store),
    )
    rows = verify(registry.select(named or [told.system]), registry, options, (told.variant,))
    judged = [row for row in rows if named or row.required]
    silent = {name for name in named if name in registry.claims} - {row.id for row in judged}
    if silent or not judged:
        raise UsageError(f"{min(silent, default='no claim')} says nothing about {told.system} {told.variant}")
    return judged


def story(rows: Sequence[ClaimResult], again: str) -> str:
    """Why these claims are not upheld, the lines that replay their minimal runs, and the one that runs the test again."""
    return f"{text_of(map(claim_row, rows))}\nreplay it:\n    {again}"


def first_seed(rows: Iterable[ClaimResult], begun: int) -> int:
    """The seed to begin with so that the test fails at once; where no run failed, that with which it had begun."""
    return min((row.seed for row in rows if row.verdict == "refuted" and row.seed is not None), default=begun)


def again(test: str, **options: object) -> str:
    """The line that runs one test again."""
    return shlex.join(
        ["pytest", test, *(f"--upheld-{name}={value}" for name, value in options.items() if value is not None)]
    )


def text_of(parts: Iterable[RenderableType]) -> str:
    """What a terminal would show, as plain text with lines of any length."""
    console = Console(color_system=None, width=100_000, highlight=False, markup=False, emoji=False)
    with console.capture() as drawn:
        console.print(Group(*parts))
    return "\n".join(line.rstrip() for line in drawn.get().splitlines())
