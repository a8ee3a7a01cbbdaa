"""The coverage of trace validation: what was checked, what was set aside, and whether the log could have been rejected."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice
from typing import Any, Final

from ...histories.coverage import CoverageEntry
from ...histories.text import counted
from .errors import PASSED_ON, MappingError
from .lines import Place
from .prepared import PreparedLog
from .relation import Relation, Steps
from .samples import Skipped
from .slips import Slips, is_similar
from .validator import Validator, count_actions, run_of_trail, unlink

PROBES_MAX: Final = 20_000
"""The most attempts to find a misplaced event that would be rejected."""

PROBED_EVENTS_MAX: Final = 16
"""The number of different events of a log that are tried at each position."""

DOMAIN_CHECKS_MAX: Final = 1_000
"""The number of steps at the start of a run whose arguments are looked up in their domains."""


@dataclass
class Tally:
    """The counts of one or more validated runs.

    Attributes:
        actions: How often each action was taken, including those that never were.
        stutters: The number of events that were no step.
        dropped: The number of lines less the number of events that `read` made of them.
        outside: By action, a step with an argument that is not in its domain.
        unread: The first line that `read` did not reach, or None.
    """

    events: int = 0
    actions: Counter[str] = field(default_factory=Counter)
    compared: Counter[str] = field(default_factory=Counter)
    expected: set[str] = field(default_factory=set)
    logged: set[str] = field(default_factory=set)
    stutters: int = 0
    dropped: int = 0
    outside: dict[str, str] = field(default_factory=dict)
    unread: Place | None = None
    slips: Slips = field(default_factory=Slips)

    def add(self, validator: Validator, logs: Iterable[PreparedLog]) -> None:
        """Count the events that `validator` accepted from `logs`."""
        initial, steps = run_of_trail(validator)
        self.events += validator.events
        self.actions.update(dict.fromkeys(validator.relation.actions, 0) | count_actions(steps))
        self.compared.update(validator.compared)
        self.expected |= validator.expected
        self.logged |= validator.logged
        self.stutters += steps.count(())
        for log in logs:
            self.dropped += log.lines_dropped
            self.unread = self.unread or log.unread
        self.slips.add(validator, steps)
        self.outside = dict(_outside_domains(validator.relation, initial, steps)) | self.outside

    @property
    def absent(self) -> list[str]:
        """The expected fields that no event had."""
        return sorted(map(str, self.expected - self.compared.keys()))

    def notes(self) -> Iterator[str]:
        """Yield the caveats that are shown without `--details`."""
        unused = [name for name, count in self.actions.items() if not count and name not in self.slips.skips]
        if unused and self.actions.total() and not self.unread:
            yield f"the log has no {', '.join(unused)}"
        if self.absent and self.compared:
            yield f"expected, but in no event and so never compared: {', '.join(self.absent)}"
        if self.dropped or self.stutters:
            counts = (
                f"{counted(self.dropped, 'line')} dropped or merged by read" if self.dropped else "",
                f"{counted(self.stutters, 'event')} without a step" if self.stutters else "",
            )
            yield ", ".join(filter(None, counts))
        yield from self.slips.notes()
        if self.outside:
            yield f"allowed although an argument is outside its @action domain: {', '.join(self.outside.values())}"

    def entries(self) -> Iterator[CoverageEntry]:
        """Yield the coverage."""
        for name, count in self.actions.items():
            if name in self.outside:
                reason = f"{self.outside[name]} was allowed, although an argument is outside its domain"
                remedy = "have the action return None if it must not be"
                yield CoverageEntry(kind="action", name=name, treatment="interpreted", reason=reason, remedy=remedy)
            elif count:
                yield CoverageEntry(kind="action", name=name, treatment="checked", count=count)
            else:
                yield CoverageEntry(kind="action", name=name, treatment="ignored", reason="never taken")
        for name, count in self.compared.items():
            yield CoverageEntry(kind="field", name=str(name), treatment="checked", count=count)
        yield from map(self._absent_entry, self.absent)
        for name, count, reason in (
            ("filtered", self.dropped, "dropped or merged by the mapping's read"),
            ("stuttering", self.stutters, "mapped to no step of the protocol"),
        ):
            if count:
                yield CoverageEntry(kind="line", name=name, treatment="interpreted", reason=reason, count=count)
        if self.unread:
            reason = f"the mapping's read ended before {self.unread}, so the rest was not validated"
            remedy = "have it read all lines, and use `continue` to drop one"
            yield CoverageEntry(kind="line", name="unread", treatment="unchecked", reason=reason, remedy=remedy)
        yield from self.slips.entries()

    def _absent_entry(self, name: str) -> CoverageEntry:
        """Return the entry of an expected field that never occurred. It is unchecked if it looks misspelled."""
        reason = "expected by the mapping, but in no event"
        similar = [each for each in sorted(map(str, self.logged - self.expected)) if is_similar(name, each)]
        if not similar:
            return CoverageEntry(kind="field", name=name, treatment="ignored", reason=reason)
        remedy = f"if it is the log's {similar[0]!r}, use that name in expected_fields"
        return CoverageEntry(kind="field", name=name, treatment="unchecked", reason=reason, remedy=remedy)


def vacuous_reason(validator: Validator, steps: Sequence[Steps], logs: Iterable[PreparedLog]) -> str:
    """Return the reason why the accepted events could not have been rejected, or "" if they could."""
    if not validator.events:
        dropped = sum(log.lines_dropped for log in logs)
        return "the log has no events" + (f"; the mapping's read dropped {counted(dropped, 'line')}" * bool(dropped))
    if not any(steps) and any(isinstance(each, Skipped) for each in steps):
        return "every event was accepted as no step, because the mapping's steps yields [] besides the steps it offers"
    if not any(steps):
        return "no event is a step of the protocol; have the mapping's steps yield step(ACTION, ...) for some"
    if validator.compared:
        return ""
    opening = "no field of the log was compared with the protocol's state"
    if validator.expected:
        expected, logged = (", ".join(sorted(map(str, names))) for names in (validator.expected, validator.logged))
        advice = "; return {} if the log has no variables" * bool(validator.relation.graph)
        return f"{opening}: expected_fields names {expected}, but the events have {logged or 'no fields'}{advice}"
    if _depends_on_order(validator, steps):
        return ""
    return f"{opening}, and its events were allowed in every order tried; return a field from expected_fields"


def _depends_on_order(validator: Validator, steps: Sequence[Steps]) -> bool:
    """Return whether one of the log's events would be rejected at some position."""
    events = [event for event, each in zip(unlink(validator.uncompared)[1], steps, strict=True) if each]
    different = {str(each): event for event, each in zip(events, filter(None, steps), strict=True)}
    samples = list(islice(different.values(), PROBED_EVENTS_MAX))
    initial_states = validator.relation.initial_states
    probe, probes_left = Validator(validator.relation, dict.fromkeys(initial_states)), PROBES_MAX
    for index in range(len(events) + 1):
        for event in chain(events[max(index - 1, 0) : index], events[index + 1 : index + 2], samples):
            fork, probes_left = probe.fork(), probes_left - 1
            try:
                fork.follow(event)
            except MappingError:
                continue
            if fork.stop_reason and not fork.stop_reason.undecided_reason:
                return True
            if fork.stop_reason:  # it has used up a search budget
                probes_left -= PROBES_MAX // 2
            if probes_left <= 0:
                return False
        if index < len(events) and not probe.follow(events[index]):
            break
    return False


def _outside_domains(relation: Relation, state: Any, steps: Sequence[Steps]) -> Iterator[tuple[str, str]]:
    """Yield the early steps with an argument outside its domain. A domain may be a mere bound, so they are allowed."""
    if relation.is_built_in:
        return  # the built-in protocols have all their guards in their actions
    found: set[str] = set()
    for step in islice(chain.from_iterable(steps), DOMAIN_CHECKS_MAX):
        domains = () if step.action in found else relation.actions[step.action].domains
        try:
            pairs = zip(step.chosen, domains, strict=False)
            is_outside = any(each not in (domain(state) if callable(domain) else domain) for each, domain in pairs)
            state = relation.apply(state, (step,))
        except PASSED_ON:
            raise
        except Exception:  # noqa: BLE001  # a domain need not be defined beyond the bounds
            return
        if is_outside:
            found.add(step.action)
            yield step.action, str(step)
