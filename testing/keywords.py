"""The keywords that the marker and the fixtures share with the commands, and the way in which they fail a test."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Self

import pytest
from rich.console import Console, Group, RenderableType

from ..histories.coverage import ACCEPT_ALL
from ..histories.durations import parse_duration
from ..histories.errors import UpheldError, UsageError, no_such
from ..histories.masking import redact
from ..histories.sizes import parse_size
from ..histories.text import as_names, escape_lines
from ..platforms.terminal import encodable
from ..usercode.stopping import RunControl
lazy from ..harness.campaigns.executors import MEMORY_MAX, create_executor
lazy from ..harness.campaigns.options import Options, choose_seed
lazy from ..harness.campaigns.store import Store

__tracebackhide__ = True  # pytest shows the test's frame and hides those of this module

VERDICTS: Final = ("upheld", "refuted")
"""The verdicts that a test may expect. An undecided one never passes."""

NO_TIMED_SEARCH: Final = "only tests in the simulator search for a given time; max_time sets a limit"
NO_MEMORY_LIMIT: Final = "only tests in the simulator have a limit on memory"


@dataclass(frozen=True, kw_only=True)
class Keywords:
    """The keywords of every fixture that runs tests. Each means the same as the option of a command.

    Attributes:
        seed: The first seed.
        runs: The number of runs, or None for the default. `--upheld-runs` overrides it.
        faults: A fault profile, or fault kinds as a list or separated by commas.
        expect: `upheld`, or `refuted` to show that the test catches a bug.
        time_limit, max_time: Two names of the time limit for the whole call: seconds, or a string such as `2m`.
        search_for: The time to spend on new seeds, in the same form. The default seed is then random, and `runs` is the
            minimum for a pass.
        jobs: The number of worker processes. With 1, runs use the test's process.
        memory: The limit on all processes and files of a simulated run, such as `8G`.
        keep_going: Whether to continue after a failure.
        accept: The names of the unchecked parts that must not make the verdict undecided, or `all`.
        store: The directory in which to save failures, or None to save nothing.
    """

    seed: int
    store: Path | str | None
    runs: int | None = None
    faults: str | Collection[str] | None = None
    expect: str = "upheld"
    time_limit: float | str | None = None
    max_time: float | str | None = None
    search_for: float | str | None = None
    jobs: int = 1
    memory: str | None = None
    keep_going: bool = False
    accept: str | Collection[str] = ()

    def check(self, expected: Collection[str] = VERDICTS) -> Self:
        """Return the keywords, or raise `UsageError` if one is invalid. `expected` has the values of `expect`."""
        check_choice("expect", self.expect, expected)
        check_counts(runs=self.runs, jobs=self.jobs)
        if type(self.seed) is not int or self.seed < 0:
            raise UsageError(f"seed must be an integer from 0, got {self.seed!r}")
        if self.time_limit is not None and self.max_time is not None:
            raise UsageError("time_limit and max_time are two names of one limit; pass only one of them")
        return self

    def control(self) -> RunControl:
        """Return the control of a test that starts now. Its announcements go to standard error."""
        name, limit = ("max_time", self.max_time) if self.time_limit is None else ("time_limit", self.time_limit)
        return RunControl(
            time_limit_s=None if limit is None else parse_duration(limit, name),
            notify=lambda message: print(f"upheld: {message}", file=sys.stderr),  # noqa: T201  # pytest captures it
        )

    def simulator_options(self, control: RunControl, undecided: str, mutant: str = "", **others: Any) -> Options:
        """Return the options of a campaign in the simulator. `undecided="accept"` is the same as `accept="all"`."""
        check_choice("undecided", undecided, ("fail", "accept"))
        check_counts(nodes=others.get("nodes"))
        memory_max = MEMORY_MAX if self.memory is None else parse_size(str(self.memory), "memory")
        return Options(
            seed=self.seed,
            runs=self.runs,
            search_s=None if self.search_for is None else parse_duration(self.search_for, "search_for"),
            faults=None if self.faults is None else ",".join(as_names(self.faults)) or "calm",
            mutants=tuple(filter(None, mutant.split("+"))),
            engine=create_executor("inline" if self.jobs == 1 else "local", jobs=self.jobs, memory_max=memory_max),
            keeps_going=self.keep_going,
            accept=(ACCEPT_ALL,) if undecided == "accept" else as_names(self.accept),
            store=None if self.store is None else Store(Path(self.store)),
            tries_saved=bool(others.get("known")) and self.expect == "upheld",
            control=control,
            **others,
        )

    def conclude(self, control: RunControl, verdict: str, render: Callable[[], RenderableType]) -> None:
        """Fail the test unless `verdict` is the expected one."""
        conclude(control, "" if verdict == self.expect else f"expected {self.expect}, got {verdict}:", render)


class CampaignFixture:
    """The base of the fixtures that run tests.

    Args:
        store: The default directory in which to save failures.
        seed: The default seed, or None if the user has set none.
        runs: If not None, overrides the number of runs of every call.
    """

    def __init__(self, store: Path, seed: int | None, runs: int | None) -> None:
        self._store, self._seed, self._runs = store, seed, runs

    @contextmanager
    def _testing(
        self, given: dict[str, Any], expected: Collection[str] = VERDICTS, **refused: str
    ) -> Iterator[tuple[Keywords, RunControl]]:
        """Yield the keywords and the control of one call, and fail the test with the message of an `UpheldError`.

        Args:
            given: The keywords of the call.
            expected: The valid values of `expect`.
            **refused: By keyword, the reason why it has no meaning for this fixture.
        """
        try:
            for name in given:
                if name in refused:
                    raise UsageError(f"the keyword {name} has no meaning here: {refused[name]}")
                if name not in Keywords.__annotations__:
                    raise no_such("keyword", name, Keywords.__annotations__)
            overrides = {"runs": self._runs} if self._runs else {}
            seed = self._seed if given.get("seed") is None else given["seed"]
            seed = choose_seed(seed, is_timed=given.get("search_for") is not None)
            keywords = Keywords(**{"store": self._store, **given, "seed": seed, **overrides}).check(expected)
            with keywords.control() as control:
                yield keywords, control
        except UpheldError as error:
            raise pytest.fail.Exception(f"upheld: {escape_lines(str(error))}", pytrace=False) from None


def take_keywords(options: dict[str, Any]) -> dict[str, Any]:
    """Remove the shared keywords from `options`, and return them."""
    return {name: options.pop(name) for name in Keywords.__annotations__ if name in options}


def conclude(control: RunControl, problem: str, render: Callable[[], RenderableType]) -> None:
    """Show the result and fail the test if there is a `problem` or the store failed. An interrupt ends pytest instead."""
    if control.stopped_by == "interrupt":
        raise KeyboardInterrupt(f"the result so far:\n{render_text([render()])}")
    if problem or control.store_error:
        pytest.fail("\n".join(filter(None, (problem, render_text([render()]), control.store_error))), pytrace=False)


def warn_of_absent(known: Iterable[str]) -> None:
    """Name the known failures that did not occur. pytest would hide the output of a passing test."""
    for name in known:
        warnings.warn(f"the known failure {name} did not occur; remove it from `known` if it is fixed", stacklevel=3)


def warn_of_exceptions(text: str) -> None:
    """Show the exceptions of a test that does not fail, in pytest's summary of warnings."""
    if not text:
        return
    try:
        warnings.warn(redact(text), stacklevel=3)
    except UserWarning as warning:
        # A node may crash on purpose, so `-W error` must not fail the test.
        warnings.showwarning(warning, UserWarning, "upheld", 0)


def check_choice(name: str, value: object, choices: Collection[str]) -> None:
    if not isinstance(value, str) or value not in choices:
        raise UsageError(f"{name} must be {' or '.join(map(repr, choices))}, got {value!r}")


def check_counts(**counts: object) -> None:
    for name, count in counts.items():
        if count is not None and (type(count) is not int or count < 1):
            raise UsageError(f"{name} must be a positive integer, got {count!r}")


def render_text(parts: Iterable[RenderableType]) -> str:
    """Render Rich objects as plain text, without wrapping lines."""
    console = Console(color_system=None, width=100_000, highlight=False, markup=False, emoji=False)
    with console.capture() as captured:
        console.print(Group(*parts))
    text = "\n".join(line.rstrip() for line in captured.get().splitlines())
    text = escape_lines(redact(text))
    return encodable(text, sys.__stdout__)  # pytest reports there, and would escape the whole line
