"""Visits all states of a protocol, breadth first, so that the first state that is wrong ends one of the shortest runs.

Several processes share each level. Each looks for the steps that lead to something new, which are few, and the first one takes these
again in order. So the counts and the run are those of one process.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from ...histories.errors import UsageError
from ...specs.protocols.rules import Rules
from ..time_limit import TimeUp, time_limit
from .fingerprint import fingerprint, is_told_apart
from .forks import forked
from .run import Behaviour, replayed

Heard: TypeAlias = Callable[[int, int], None]
"""Is told now and then how many states were found, and in how many steps."""

Key: TypeAlias = Callable[[Any], Any]

TOLD_EVERY: Final = 4096
"""So many states are gone on from without a word."""

SHARE_MIN: Final = 512
"""For fewer states no process is started."""

_Scouted: TypeAlias = tuple[list[tuple[int, int, int]], list[int]]
"""The steps to new states, each as the numbers of a state, an action and a choice; and how many steps each action took."""


@dataclass(frozen=True, kw_only=True)
class Explored:
    """What came of it.

    Attributes:
        states: how many different ones were found within the bounds.
        generated: how many steps led to them, and beyond the bounds; the first state counts as one.
        depth: how many states the longest of the shortest runs has.
        fired: how many steps each action took.
        broken: the invariant that does not hold; "" where all do.
        run: a shortest one to a state where it does not.
        cut_short: why there may be more states; "" where these are all.
    """

    states: int
    generated: int
    depth: int
    fired: Mapping[str, int]
    broken: str = ""
    run: Behaviour | None = None
    cut_short: str = ""

    @property
    def never_fired(self) -> list[str]:
        """The actions that were possible in no state."""
        return [name for name, steps in self.fired.items() if not steps]


def explore(
    rules: Rules,
    *,
    lean: bool = False,
    symmetric: bool = False,
    states_max: int | None = None,
    timeout_s: float | None = None,
    heard: Heard | None = None,
    jobs: int = 1,
) -> Explored:
    """Visit all states within the bounds, until one breaks an invariant.

    Args:
        rules: of the protocol.
        lean: keep 64 bits of each state instead of the state.
        symmetric: take states for one that differ in the names of equals alone.
        states_max: give up after so many.
        timeout_s: give up after so long.
        heard: is told of progress.
        jobs: how many processes work.

    Raises:
        UsageError: the protocol does not say which states are alike, or its states cannot be kept in 64 bits.
    """
    checks = [*rules.invariants.values(), *([is_told_apart] if lean else [])]
    explorer = _Explorer(
        rules, _key(rules, lean=lean, symmetric=symmetric), checks, states_max, heard or _unheard, jobs
    )
    return explorer.explore(timeout_s)


def _key(rules: Rules, *, lean: bool, symmetric: bool) -> Key | None:
    """What states are told apart by; None: by themselves."""
    if not symmetric:
        return fingerprint if lean else None
    unnamed = rules.unnamed
    if unnamed is None:
        raise UsageError("the protocol does not say which states differ in names alone: it has no method 'unnamed'")
    return (lambda state: fingerprint(unnamed(state))) if lean else unnamed


def _unheard(_states: int, _depth: int) -> None:
    pass


class _Broken(Exception):
    """An invariant does not hold in a state that was found: the state before, and that one, by their keys."""


class _Full(Exception):
    """There are more states than somebody wants to wait for."""


@dataclass
class _Explorer:
    """The search.

    Attributes:
        key: what states are told apart by; None: by themselves.
        checks: what each state is asked.
        seen: for each state, by its key, the key of the one from which it was found.
        fired: how many steps each action took.
        depth: how many levels there are so far.
    """

    rules: Rules
    key: Key | None
    checks: Sequence[Callable[[Any], bool]]
    states_max: int | None
    heard: Heard
    jobs: int
    seen: dict[Any, Any] = field(default_factory=dict)
    fired: list[int] = field(default_factory=list)
    depth: int = 1

    def explore(self, timeout_s: float | None) -> Explored:
        """Level by level, until nothing is new or something is wrong."""
        self.seen = {self._key_of(self.rules.initial): None}
        self.fired = [0] * len(self.rules.actions)
        try:
            with time_limit(timeout_s):
                self._visit_all()
        except _Broken as found:
            return self._refuted(*found.args)
        except _Full:
            return self._told(cut_short=f"there are more than {self.states_max:,} states")
        except TimeUp:
            return self._told(cut_short=f"{timeout_s:g} s were too short for all states")
        return self._told()

    def _visit_all(self) -> None:
        level = [self.rules.initial]
        if not all(holds(level[0]) for holds in self.checks):
            raise _Broken(None, self._key_of(level[0]))
        while level:
            level = self._shared(level)
            self.depth += bool(level)

    def _shared(self, level: list[Any]) -> list[Any]:
        """The next level. A share in which the search may end is gone through here, so that it ends where it would alone."""
        jobs = min(self.jobs, len(level) // SHARE_MIN)
        if jobs < 2:
            return list(self._next_level(level))
        own, *shares = (level[len(level) * job // jobs : len(level) * (job + 1) // jobs] for job in range(jobs))
        with forked(self._scouted, shares) as answers:
            found = list(self._next_level(own))
            for share, scouted in zip(shares, answers, strict=True):
                if scouted is None or self._is_full(len(scouted[0])):
                    found += self._next_level(share)
                else:
                    found += self._taken_again(share, scouted)
        return found

    def _scouted(self, share: list[Any]) -> _Scouted | None:
        """What another process finds from these states; None: an invariant fails."""
        rules, seen, key, new = self.rules, self.seen, self.key, set[Any]()
        steps, fired = [], [0] * len(self.fired)
        for number, state in enumerate(share):
            for action, chosen, after in rules.successors(state):
                fired[action] += 1
                found = after if key is None else key(after)
                if found in new or found in seen:
                    continue
                if not all(holds(after) for holds in self.checks):
                    return None
                if rules.within is None or rules.within(after):
                    new.add(found)
                    choices = rules.actions[action].fixed or rules.actions[action].choices(state)
                    steps.append((number, action, choices.index(chosen)))
        return steps, fired

    def _taken_again(self, share: list[Any], scouted: _Scouted) -> Iterator[Any]:
        """The states that its steps lead to, but for those that an earlier share has led to."""
        steps, fired = scouted
        self.fired = [own + more for own, more in zip(self.fired, fired, strict=True)]
        seen, key, actions = self.seen, self.key, self.rules.actions
        for number, which, place in steps:
            state, action = share[number], actions[which]
            chosen = (action.fixed or action.choices(state))[place]
            after = action.rule(state, chosen) if len(action.domains) == 1 else action.rule(state, *chosen)
            found = after if key is None else key(after)
            if found not in seen:
                seen[found] = state if key is None else key(state)
                yield after

    def _is_full(self, more: int) -> bool:
        return self.states_max is not None and len(self.seen) + more > self.states_max

    def _next_level(self, level: list[Any]) -> Iterator[Any]:
        """The states that one step leads to, and that are new."""
        seen, key, fired, checks = self.seen, self.key, self.fired, self.checks
        successors, within = self.rules.successors, self.rules.within
        for number, state in enumerate(level):
            if not number % TOLD_EVERY:
                self.heard(len(seen), self.depth)
            if self.states_max is not None and len(seen) > self.states_max:
                raise _Full
            known = state if key is None else key(state)
            for action, _, after in successors(state):
                fired[action] += 1
                found = after if key is None else key(after)
                if found in seen:
                    continue
                for holds in checks:
                    if not holds(after):
                        raise _Broken(known, found)
                if within is None or within(after):
                    seen[found] = known
                    yield after

    def _key_of(self, state: Any) -> Any:
        return state if self.key is None else self.key(state)

    def _refuted(self, before: Any, last: Any) -> Explored:
        """What was found, with the run that ends with these two states."""
        keys = [last]
        while before is not None:
            keys.append(before)
            before = self.seen[before]
        run = replayed(self.rules, reversed(keys), self._key_of)
        broken = next(name for name, holds in self.rules.invariants.items() if not holds(run.states[-1]))
        return self._told(broken=broken, run=run)

    def _told(self, **about: Any) -> Explored:
        return Explored(
            states=len(self.seen),
            generated=1 + sum(self.fired),
            depth=self.depth,
            fired={action.name: steps for action, steps in zip(self.rules.actions, self.fired, strict=True)},
            **about,
        )
