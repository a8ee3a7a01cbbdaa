"""Replay of saved failures in pytest: those of one test before its campaign, or those of a whole store.

A run belongs to a test through a file in its folder. The file's name is a digest of the test and of the arguments of
its call, and it holds a digest of the plan, so neither a changed call nor a run that was overwritten is tried.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path
from typing import TYPE_CHECKING, Final

import pytest

from ..claims.nearby import is_still_generated
from ..claims.saved_failures import replay_failures, require_store, verdict_of_replay
from ..claims.worlds import open_plan_registry
from ..harness.world import ReplayOptions, SavedRun, find_plan, load_world
from ..histories.errors import UpheldError
from ..platforms import shell
from ..platforms.links import write_link
from ..reports.replays import render_any_replay, render_replays
from ..usercode.naming import source_of
from .keywords import Keywords, render_text

if TYPE_CHECKING:
    from ..claims.results import ClaimResult, DistinctResult
    from ..usercode.stopping import RunControl

__all__ = ["ReplayAll"]

__tracebackhide__ = True  # pytest shows the test's frame and hides those of this module

MARK_PREFIX: Final = "failed-test-"
SEARCH_KEYWORDS: Final = frozenset({"seed", "runs", "jobs", "keep_going"})
"""The keywords that decide how long a test searches, but not what is a failure."""


class SavedFailures:
    """The saved failures of one call in the current test. `arguments` are those that decide what the call tests.

    A replay would fail at a `known` failure, so with those the campaign tries the saved runs (`Options.tries_saved`).
    """

    def __init__(self, shared: Keywords, *arguments: object, known: Collection[str] = ()) -> None:
        self._replays = not known
        test = os.environ.get("PYTEST_CURRENT_TEST")
        call = _describe((test, shared.faults, shared.accept, arguments))
        self._mark = MARK_PREFIX + _digest(call.encode(errors="backslashreplace"))
        self._store = Path(shared.store).absolute() if test and shared.store and shared.expect == "upheld" else None

    def replay(self, control: RunControl, rerun: Callable[[int], str] | None = None) -> None:
        """Fail the test if one of the failures still occurs. Forget those that pass or no longer apply.

        Args:
            control: The control of the call.
            rerun: Returns the command that runs the test from a seed.
        """
        if self._store is None or not self._replays:
            return
        options = ReplayOptions(store=self._store, control=control, saves_copy=False)
        for mark in sorted(self._store.glob(f"*/*/{self._mark}")):
            with suppress(UpheldError, OSError):  # the mark stays, and the campaign reports an error in the code
                run = SavedRun.open(mark.parent)
                is_overwritten = mark.read_bytes() != _digest(run.plan_file.read_bytes()).encode()
                if is_overwritten or _is_ruled_out(run, options) or _passes(run, options, rerun):
                    mark.unlink()

    def add(self, folders: Iterable[Path | None]) -> None:
        """Record that the runs in these folders are failures of this call."""
        for folder in filter(None, folders) if self._store else ():
            with suppress(UpheldError, OSError):
                (folder / self._mark).write_bytes(_digest(find_plan(folder).path.read_bytes()).encode())

    def add_claims(self, rows: Iterable[ClaimResult]) -> None:
        """Record the saved runs of the refuted claims."""
        self.add(Path(row.plan).parent for row in rows if row.verdict == "refuted" and row.plan)

    def add_distinct(self, failures: Iterable[DistinctResult]) -> None:
        """Record the saved runs of distinct failures, of which one claim may have several."""
        self.add(Path(each.plan).parent for each in failures if each.plan)


class ReplayAll:
    """The `replay_all` fixture, which does what `upheld replay --all` does.

    Args:
        root: The directory at which a relative path starts.
        store: The default store.
    """

    def __init__(self, root: Path, store: Path) -> None:
        self._root, self._store = root, store

    def __call__(self, store: Path | str | None = None, *, exact: bool = False, accept: Collection[str] = ()) -> None:
        """Replay every failure in a store, and fail the test unless all pass. Skip it if there is none to replay.

        Args:
            store: The directory, relative to pytest's root directory. It must exist. Default: `--upheld-store`, or
                else `runs`.
            exact: Whether to make only the saved runs, without searching nearby plans.
            accept: With "outdated", a replay may pass although a change of upheld may be why its failure is gone.
        """
        folder = self._store if store is None else self._root / store
        if store is not None:
            require_store(folder)
        replays = list(replay_failures(ReplayOptions(store=folder, exact=exact, accept=accept)))
        outcomes = {each.outcome for each in replays} - {"skipped"}
        text = render_text([render_replays(folder, replays)])
        if not outcomes:
            pytest.skip(text)
        if outcomes != {"upheld"}:
            pytest.fail(text, pytrace=False)


def _is_ruled_out(run: SavedRun, options: ReplayOptions) -> bool:
    """Return whether the system's definition no longer allows the saved plan, as after a change of its settings."""
    plan = run.plan()
    return plan is not None and not is_still_generated(plan, open_plan_registry(run.plan_file, options))


def _passes(run: SavedRun, options: ReplayOptions, rerun: Callable[[int], str] | None) -> bool:
    """Replay a failure and fail the test if it still occurs. Return False if the replay is undecided."""
    write_link(options.store / "latest", run.folder)
    result = load_world(run.world).replay(run.plan_file, options)
    verdict, plan = verdict_of_replay(result), run.plan()
    if verdict == "refuted":
        command = f"\nfind it again:\n    {rerun(plan.original_seed)}" if plan and rerun else ""
        text = format_replay(run.plan_file, result)
        pytest.fail(f"a saved failure of this test still occurs:\n{text}{command}", pytrace=False)
    return verdict == "upheld"


def format_replay(path: Path, result: object) -> str:
    """Return the message of a test that failed in the replay of the plan at `path`."""
    command = shell.join(["upheld", "replay", str(path)])
    return f"{render_text([render_any_replay(path, result)])}\nreplay the saved plan:\n    {command}"


def delete_unmarked_runs(store: Path) -> None:
    """Delete a test's own store, except for the failures that the test is to try first."""
    kept = {mark.parent for mark in store.glob(f"*/*/{MARK_PREFIX}*")}
    if not kept:
        shutil.rmtree(store, ignore_errors=True)
    for folder in list(store.glob("*/*/")):
        if folder not in kept and folder.parent.name != "latest":
            shutil.rmtree(folder, ignore_errors=True)


def _describe(value: object) -> str:
    """Return a text that is the same for the same argument in the next pytest run, if the argument has a name."""
    if isinstance(value, Mapping):
        return _describe({(key, _describe(each)) for key, each in value.items() if key not in SEARCH_KEYWORDS})
    if isinstance(value, set | frozenset):
        return repr(sorted(map(_describe, value)))
    if isinstance(value, list | tuple):
        return repr(list(map(_describe, value)))
    is_plain = isinstance(value, str | int | float | Path | None)
    return repr(value) if is_plain else source_of(value) or repr(value)


def _digest(content: bytes) -> str:
    return blake2b(content, digest_size=8).hexdigest()
