"""Runs a model-based test: plays behaviors until one fails, shrinks that one, and returns the verdict."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple

from msgspec.structs import replace

from ....checkers.coverage import add_entries
from ....checkers.exploration.coverage import UNUSED_INITIAL_STATES
from ....checkers.verdict import Verdict, conclude
from ....histories.coverage import CoverageEntry
from ....histories.errors import UsageError
from ....histories.text import counted
from ....usercode.stopping import RunControl, controlling
from ..drivers.implementation import Implementation
from ..sources.source import Source
from ..values.parts import parse_parts
from .behaviors import random_behaviors, recorded_behavior
from .confirmation import DeadlinePassed, confirm
from .counterexample import CHECKER, Counterexample, ExpectedStep, counterexample_of, explain, replay
from .cover import Cover
from .gaps import UNCHANGED, gaps
from .graph import EnumeratedGraph, Graph, Step, TooManyStates
from .ignored import ignored_parts
from .player import Chooser, Played, Player
from .shrink import Shrinker
from .tally import Tally

__all__ = ["Counterexample", "ExpectedStep", "Options", "Progress", "Result", "replay", "run_behaviors"]

PROGRESS_INTERVAL_S: Final = 0.1

_NOTED: Final = frozenset(
    {
        ("ignored", "action"),
        ("ignored", "step"),
        ("ignored", "transition"),
        ("interpreted", "action"),
        ("interpreted", "state"),
    }
)
"""The treatments and kinds of the entries that a verdict without a failure shows as notes."""


@dataclass(frozen=True, kw_only=True)
class Options:
    """The options of a model-based test.

    Attributes:
        paths: `cover` for paths that cover every transition, or `random`. Recorded behaviors are played as they are.
        behaviors: The number of random behaviors.
        steps: The greatest number of steps in a random behavior.
        seed: The seed of the random behaviors.
        states_max: The greatest number of states that `cover` enumerates.
        ignore: The variables, or parts of them such as `nodes.*.log`, that the implementation need not report.
        accept: The names of other unchecked coverage entries that do not make the verdict undecided.
        shrink_steps: The approximate number of steps that shrinking may play.
        shrink_timeout_s: The time limit of shrinking.
    """

    paths: Literal["cover", "random"] = "cover"
    behaviors: int = 1_000
    steps: int = 50
    seed: int = 0
    states_max: int = 1_000_000
    ignore: Collection[str] = ()
    accept: Collection[str] = ()
    shrink_steps: int = 1_000_000
    shrink_timeout_s: float = 60.0

    def __post_init__(self) -> None:
        if self.paths not in {"cover", "random"}:
            raise UsageError(f"paths must be 'cover' or 'random', got {self.paths!r}")
        for name, least in (("behaviors", 1), ("steps", 1), ("states_max", 1), ("shrink_steps", 0)):
            if getattr(self, name) < least:
                raise UsageError(f"{name} must be at least {least}, got {getattr(self, name)}")
        for name in ("ignore", "accept"):
            if isinstance(names := getattr(self, name), str):
                raise UsageError(f"{name} must be a collection of names, such as [{names!r}], got a string")


class Progress(NamedTuple):
    """How far a test has come. Its text is a line for the user.

    Attributes:
        phase: `enumerating`, `playing` or `shrinking`.
        done: The number of states found, of transitions covered by `cover`, or else of behaviors played.
        total: The number at which the phase ends, or None if it is unknown.
        unit: What `done` counts.
    """

    phase: str
    done: int = 0
    total: int | None = None
    unit: str = ""

    def __str__(self) -> str:
        total = "" if self.total is None else f" of {self.total:,}"
        return f"{self.phase}: {self.done:,}{total} {self.unit}" if self.unit else self.phase


@dataclass(frozen=True)
class Result:
    """The result of a model-based test.

    Attributes:
        verdict: The verdict, with its coverage.
        counterexample: The shrunk failing behavior, or None unless the verdict is refuted.
    """

    verdict: Verdict
    counterexample: Counterexample | None = None


def run_behaviors(
    source: Source,
    implementation: Implementation,
    options: Options | None = None,
    on_progress: Callable[[Progress], None] | None = None,
    control: RunControl | None = None,
) -> Result:
    """Play behaviors of `source` against `implementation`, which the caller closes.

    With a `control`, an interrupt or its time limit ends the test with the result so far.

    Raises:
        UsageError: There is a mistake in the specification, the driver or the options.
    """
    with controlling(control) as active:
        return _Test(source, implementation, options or Options(), on_progress, active).run()


class _Test:
    """One execution of `run_behaviors`."""

    def __init__(
        self,
        source: Source,
        implementation: Implementation,
        options: Options,
        on_progress: Callable[[Progress], None] | None,
        control: RunControl,
    ) -> None:
        self._source, self._implementation, self._options = source, implementation, options
        self._on_progress, self._control = on_progress, control
        self._paths = "recorded" if source.recorded else options.paths
        self._deadline = math.inf  # of shrinking
        self._next_report = 0.0
        self._progress = Progress("enumerating")
        self._graph = Graph(source)
        self._tally = Tally(self._graph)
        self._passed: list[list[Step]] = []
        self._has_seen_change = False
        self._ignored_parts = ignored_parts(options.ignore, source)

    def run(self) -> Result:
        limit, failed = "", None
        try:
            with self._control.stoppable(enforces_limit=False):
                failed = self._play_all()
            if failed and self._control.stopped_by != "interrupt":  # a driver that caught it may have skipped a step
                return self._refute(failed)
            if self._control.stopped_by:
                limit = f"{self._control.reason} while {self._progress}"
        except DeadlinePassed:
            limit = (
                f"the time limit of {self._control.time_limit_s:g} s was reached while {self._progress};"
                " raise --max-time, or use smaller bounds or fewer behaviors"
            )
        except TooManyStates:
            what = "the unreported variables allow" if self._graph.size else "the specification has"
            limit = (
                f"{what} more than {self._options.states_max:,} {'sets of ' * bool(self._graph.size)}states to cover;"
                " pass --paths random, use smaller bounds, or raise --states"
            )
        no_step = "" if self._tally.steps else "no step was played; check that an action is enabled in an initial state"
        entries = list(self._entries(is_complete=not limit))
        verdict = conclude(
            undecided_reason=limit,
            vacuous=no_step or self._tally.variables.vacuous_reason(),
            notes=tuple(
                str(each) for each in entries if (each.treatment, each.kind) in _NOTED or each == UNUSED_INITIAL_STATES
            ),
            **self._about(),
        )
        return Result(add_entries(verdict, entries, accept=self._options.accept))

    def _tick(self) -> None:
        """Report the progress if it is due, and raise `DeadlinePassed` after the deadline."""
        now = time.monotonic()
        if self._control.stopped_by == "interrupt":
            raise KeyboardInterrupt  # again, because the driver has caught it
        if self._control.should_stop() or now >= self._deadline:
            raise DeadlinePassed
        if self._on_progress is not None and now >= self._next_report:
            self._next_report = now + PROGRESS_INTERVAL_S
            self._on_progress(self._progress)

    def _on_state(self, count: int) -> None:
        self._progress = Progress("enumerating", count, None, "states")
        self._tick()

    def _player(self, before_step: Callable[[], None]) -> Player:
        return Player(self._graph, self._implementation, before_step, parse_parts(self._ignored_parts))

    def _play_all(self) -> Played | None:
        """Play the behaviors, and return the first that fails."""
        behaviors = self._behaviors()
        player = self._player(self._tick)
        for choose in behaviors:
            self._progress = self._playing()
            played = Played()
            try:
                player.play(choose, played)
            except DeadlinePassed, TooManyStates:
                self._tally.add(played)
                raise
            self._tally.add(played)
            if played.failure is not None:
                return played
            self._passed.append(played.steps)
            self._has_seen_change = player.has_seen_change
        return None

    def _behaviors(self) -> Iterable[Chooser]:
        options = self._options
        if self._paths == "recorded":
            return (recorded_behavior(self._graph, each) for each in self._source.recorded.values())
        if self._paths == "random":
            return random_behaviors(self._graph, count=options.behaviors, steps_max=options.steps, seed=options.seed)
        self._graph = EnumeratedGraph(self._source, options.states_max, self._on_state)
        self._tally = Tally(self._graph)
        return Cover(self._graph, options.states_max, self._tick)

    def _playing(self) -> Progress:
        if self._graph.size is not None:
            return Progress("playing", self._tally.transitions, self._graph.size[1], "transitions")
        total = len(self._source.recorded) or self._options.behaviors
        return Progress("playing", self._tally.behaviors, total, "behaviors")

    def _refute(self, failed: Played) -> Result:
        options = self._options
        self._progress, self._next_report = Progress("shrinking"), 0.0
        self._deadline = time.monotonic() + options.shrink_timeout_s
        player = self._player(lambda: None)
        shrinker = Shrinker(self._player(self._tick), failed, options.shrink_steps)

        def announce() -> None:
            assert failed.failure is not None
            original = explain(counterexample_of(failed, player, ()).steps, failed.failure, player.optional)
            self._control.announce_failure("the implementation", self._tally.behaviors, original.explanation[0])

        confirmed = confirm(failed, self._passed, player, shrinker, control=self._control, announce=announce)
        assert confirmed.played.failure is not None
        counterexample = counterexample_of(confirmed.played, player, self._ignored_parts)
        anomaly = explain(counterexample.steps, confirmed.played.failure, player.optional)
        about = self._about()
        notes = [confirmed.note] if confirmed.note else []
        if self._paths == "recorded":
            notes.insert(0, f"found in {list(self._source.recorded)[len(self._passed)]}")
        entries = [
            each
            for each in self._entries(is_complete=False)
            if each.kind == "variable" or each.treatment != "unchecked"
        ]
        played = {step.action for step in counterexample.steps}
        notes += [
            str(each)
            for each in entries
            if each.treatment == "interpreted"
            and (each.kind == "graph" or (each.kind == "action" and each.name in played))
        ]
        if confirmed.undecided_reason:
            reason = "\n".join((confirmed.undecided_reason, *anomaly.explanation))
            return Result(add_entries(conclude(undecided_reason=reason, notes=tuple(notes), **about), entries))
        about["evidence"] |= {
            "found_steps": len(failed.steps) - 1,
            "shrunk_steps": len(counterexample.steps) - 1,
            "is_shortest": confirmed.is_shortest,
        }
        verdict = conclude(anomaly, notes=tuple(notes), **about)
        return Result(add_entries(verdict, entries, accept=options.accept), counterexample)

    def _size(self) -> tuple[int, int] | None:
        """Return the total numbers of states and transitions, or None if they are unknown."""
        if self._paths != "recorded":
            return self._graph.size
        states = {each.target for behavior in self._source.recorded.values() for each in behavior}
        return len(states), sum(len(targets) for state in states for targets in self._graph.moves(state).values())

    def _about(self) -> dict[str, Any]:
        """Return the fields that every verdict has."""
        tally, size = self._tally, self._size()
        evidence = {"paths": self._paths, **tally.evidence(size)}
        if self._paths == "random":
            evidence["seed"] = self._options.seed
        covered = counted(tally.transitions, "transition")
        if size is not None:
            covered = f"{'all' if tally.transitions == size[1] else f'{tally.transitions:,} of'} {counted(size[1], 'transition')}"
        behaviors = counted(tally.behaviors, "path" if self._paths == "cover" else f"{self._paths} behavior")
        method = f"playing {counted(tally.steps, 'step')} in {behaviors}, covering {covered}{' in the traces' * (self._paths == 'recorded')}"
        return {"checker": CHECKER, "method": method, "evidence": evidence}

    def _entries(self, *, is_complete: bool) -> Iterator[CoverageEntry]:
        tally, size = self._tally, self._size()
        yield from tally.variables.entries(self._options.ignore)
        for entry in self._source.coverage:
            is_ignored = (
                entry.kind == "variable" and entry.treatment == "unchecked" and entry.name in self._options.ignore
            )
            yield replace(entry, treatment="accepted", remedy="") if is_ignored else entry
        if tally.behaviors:
            yield from tally.entries(is_covered=is_complete and self._paths == "cover")
        if is_complete:
            yield from gaps(tally, self._source.coverage, size, is_cover=self._paths == "cover")
            if tally.steps and not self._has_seen_change and not tally.variables.vacuous_reason():
                yield UNCHANGED
