"""Accounting for the mistakes in a mapping or a log that would let invalid lines pass."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from difflib import SequenceMatcher
from itertools import chain
from typing import Final, TypeVar

from ...histories.coverage import CoverageEntry
from .lines import Event, format_event
from .probes import can_hide_violation, probe_field
from .relation import Relation, Steps
from .samples import Sample, Shape, Skipped
from .validator import Validator

T = TypeVar("T")

SIMILARITY_MIN: Final = 0.8
"""The similarity from which one field name is taken for a misspelling of another."""

PROBED_STATES_MAX: Final = 200
PROBED_SKIPS_MAX: Final = 16
"""The number of skipped events of one action that are tried in each probed state."""


@dataclass
class Slips:
    """The findings for one or more validated runs.

    Attributes:
        skips: By action, the number of events that were taken as no step although the mapping offered that action.
        free_skips: By action, such an event if nothing restricts that choice.
        shapes: The kinds of event that matched.
        checked: The expected fields in which a wrong value makes a difference.
        echoed: The expected fields whose logged value the mapping was seen to return.
        overwritten: By expected field, an event in which the mapping replaces or removes it.
    """

    skips: Counter[str] = field(default_factory=Counter)
    free_skips: dict[str, Event] = field(default_factory=dict)
    shapes: dict[Shape, None] = field(default_factory=dict)
    checked: set[str] = field(default_factory=set)
    echoed: set[str] = field(default_factory=set)
    overwritten: dict[str, Event] = field(default_factory=dict)

    def add(self, validator: Validator, steps: Sequence[Steps]) -> None:
        """Examine the run that `validator` accepted, which has these steps."""
        relation = validator.relation
        if relation.samples is None:
            return
        by_shape = relation.samples.by_shape
        self.shapes |= dict.fromkeys(by_shape)
        for shape, samples in by_shape.items():
            for name in shape.expected:
                if name in shape.logged:
                    self._add_field(relation, name, samples)
        if not relation.has_skips:
            return
        skips: dict[str, list[Event]] = defaultdict(list)
        for each in steps:
            if isinstance(each, Skipped):
                skips[each.action].append(each.event)
        sampled = (sample.state for sample in chain.from_iterable(by_shape.values()))
        states = _spread([*dict.fromkeys(chain(sampled, validator.states))], PROBED_STATES_MAX)
        for action, events in skips.items():
            self.skips[action] += len(events)
            if action in self.free_skips:
                continue
            is_free = can_hide_violation(relation, _spread(events, PROBED_SKIPS_MAX), states)
            if is_free is None:  # the events that did take the action may tell
                taken = [each.event for shape in by_shape if shape.action == action for each in by_shape[shape]]
                is_free = can_hide_violation(relation, _spread(taken, PROBED_SKIPS_MAX), states) if taken else None
            if is_free:
                self.free_skips[action] = events[0]

    def _add_field(self, relation: Relation, name: str, samples: Iterable[Sample]) -> None:
        for sample in samples:
            if name not in self.overwritten and (sample.is_changed or name not in self.checked):
                use = probe_field(relation, sample, name)
                if use == "overwritten":
                    self.overwritten[name] = sample.event
                else:
                    (self.checked if use == "checked" else self.echoed).add(name)

    def notes(self) -> Iterator[str]:
        """Yield the caveats that are shown without `--details`."""
        if self.skips:
            counts = ", ".join(f"{action} ({count:,})" for action, count in self.skips.items())
            yield f"accepted as no step although the mapping also offered one: {counts}"
        if gaps := self._gaps():
            names = "; ".join(f"{name} in {', '.join(actions)}" for name, actions in gaps.items())
            yield f"expected, but missing from all events of an action: {names}"
        if echoed := sorted(map(str, self.echoed - self.checked)):
            yield f"not checked, because expected_fields returns the event's own value: {', '.join(echoed)}"

    def entries(self) -> Iterator[CoverageEntry]:
        """Yield the coverage. An entry for a field replaces the count of its comparisons."""
        if self.free_skips:
            action, event = next(iter(self.free_skips.items()))
            yield CoverageEntry(
                kind="line",
                name="skipped",
                treatment="unchecked",
                count=sum(self.skips[each] for each in self.free_skips),
                reason=f"{format_event(event)} passes only because steps yields [] besides {action}, and no compared "
                "field shows whether that step was taken",
                remedy="yield [] only for lines that are no step, or only in the states that allow the line",
            )
        elif self.skips:
            reason = "accepted as no step although the mapping also offered one"
            yield CoverageEntry(
                kind="line", name="skipped", treatment="interpreted", reason=reason, count=self.skips.total()
            )
        for name in sorted(self.echoed - self.checked, key=str):
            yield CoverageEntry(
                kind="field",
                name=str(name),
                treatment="ignored" if self.checked else "unchecked",
                reason="expected_fields returns the event's own value, so any value passes",
                remedy="compute it from the state, or omit it",
            )
        for name in dict.fromkeys(name for shape in self.shapes for name in shape.expected if name in shape.logged):
            for action, typo in self._typos(name):
                reason = f"expected by the mapping, but events of {action} have {typo!r} instead"
                remedy = "correct the name in the log, or rename it in the mapping's read"
                yield CoverageEntry(kind="field", name=str(name), treatment="unchecked", reason=reason, remedy=remedy)
        for name, event in self.overwritten.items():
            reason = f"the mapping replaces or removes it in {format_event(event)}, so any value passes"
            remedy = "do not change the event in steps or expected_fields"
            yield CoverageEntry(kind="field", name=str(name), treatment="unchecked", reason=reason, remedy=remedy)

    def _gaps(self) -> dict[str, list[str]]:
        """Return, for each field that was compared somewhere, the actions whose events should have it but never do."""
        is_logged: dict[str, dict[str, bool]] = defaultdict(dict)
        for action, logged, expected in self.shapes:
            for name in expected:
                is_logged[name][action] = is_logged[name].get(action, False) or name in logged
        gaps = {
            name: [action for action, is_there in by_action.items() if action and not is_there]
            for name, by_action in is_logged.items()
            if any(by_action.values())
        }
        return {name: actions for name, actions in gaps.items() if actions}

    def _typos(self, name: str) -> Iterator[tuple[str, str]]:
        """Yield each action with an event that has a misspelling of `name` in its place, and that misspelling."""
        distinct = {each for shape in self.shapes for each in shape.expected}
        distinct.update(each for shape in self.shapes if name in shape.logged for each in shape.logged)
        for action, logged, expected in self.shapes:
            if action and name in expected and name not in logged:
                yield from (
                    (action, each) for each in logged if each not in distinct and _is_typo(str(name), str(each))
                )


def is_similar(one: str, other: str) -> bool:
    """Return whether two field names probably mean the same."""
    one, other = _letters(one), _letters(other)
    if [*filter(str.isdigit, one)] != [*filter(str.isdigit, other)]:
        return False
    return sorted(one) == sorted(other) or SequenceMatcher(None, one, other).ratio() >= SIMILARITY_MIN


def _is_typo(one: str, other: str) -> bool:
    """Return whether two names are similar, but not just words with different endings, as `vote` and `voter` are."""
    one, other = _letters(one), _letters(other)
    return is_similar(one, other) and (sorted(one) == sorted(other) or (one[0], one[-1]) == (other[0], other[-1]))


def _letters(name: str) -> str:
    return "".join(filter(str.isalnum, name.lower()))


def _spread(items: list[T], count: int) -> list[T]:
    """Return at most `count` evenly spaced items."""
    return items[:: len(items) // count + 1]
