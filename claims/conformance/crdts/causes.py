"""Possible causes of a failure that lie in the adapter's attributes, not in the library."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, Final

import msgspec

from ....checkers.crdt.black_box import LocalEffect
from ....checkers.verdict import Anomaly, RunChecker, all_of
from ....harness.campaigns.hints import Hint
from ....harness.plan import Plan
from ....harness.simulator.run import Run
from ....harness.system import System
from ....histories.trace import Note
from .checks import check_calls
from .explain import notes_until
from .kinds import TRANSACTION, Kind
from .profile import Profile
from .replica import replica_classes
from .workload import ALPHABETS

SINGLE_DELIVERY: Final = re.compile(r"apply\((n\d+/\d+)\)")


@dataclass(frozen=True)
class Causes:
    """Proposes the hints for the failures of one checker."""

    system: System
    profile: Profile
    checker: RunChecker

    def __call__(self, run: Run, anomaly: Anomaly, /) -> Iterator[Hint]:
        """Yield a hint for each suspected attribute. Its rerun may be vacuous, but the library must not raise in it."""
        checker, kind = all_of(self.checker, check_calls), self.profile.kind
        for attribute, text in suggest_causes(self.profile, notes_until(run.evidence.trace, anomaly)).items():
            hint = Hint(text, run.plan, checker=checker)
            match attribute:
                case "characters":  # another `index_unit` is not tried, because a wrong one can abort native code
                    yield hint._replace(plan=_with_ascii(run.plan, kind))
                case "repeats":
                    yield hint._replace(plan=_without_repeats(run.plan, kind))
                case "delivery":
                    yield hint._replace(system=self._system_with(delivery="causal"))
                case "duplicates":  # it rules out the transport `mixed`, which the adapter may list
                    yield hint._replace(system=self._system_with(duplicates=False, transports=()))
        if isinstance(self.checker, LocalEffect) and kind.name == "set" and not self.profile.get("policy"):
            text = 'If a removed element is meant to stay removed, the adapter needs `policy = "two-phase"`.'
            yield Hint(text, run.plan, self._system_with(policy="two-phase"), LocalEffect("set", "two-phase"))

    def _system_with(self, **attributes: Any) -> System:
        adapter = self.profile.adapter
        nodes, mutants = replica_classes(replace(self.profile, adapter=type(adapter.__name__, (adapter,), attributes)))
        variant = replace(self.system.variant("reference"), nodes=nodes, mutants=mutants)
        return replace(self.system, variants={"reference": variant})


def suggest_causes(profile: Profile, notes: Sequence[Note]) -> dict[str, str]:
    """Return one line for each attribute that may explain a failure with these notes."""
    lines = {}
    calls = (str(note.fact("call")) for note in notes if note.kind in {"called", "raised"})
    if profile.kind.name == "text" and not all(call.isascii() for call in calls):
        lines["characters"] = (
            f'The text is not all ASCII: check that the library counts as `index_unit = "{profile.get("index_unit")}"` '
            "says, or limit `characters`."
        )
    if _has_repeats(profile, notes):
        lines["repeats"] = "Equal values are written: set `repeats = False` if the library requires unique ones."
    for note, update, missing, is_repeated in _single_deliveries(notes):
        if missing and profile.adapter.delivery != "causal":
            advice = 'set `delivery = "causal"` if the library requires causal order.'
            lines.setdefault(
                "delivery", f"{note.node} gets {update} before {missing[0]}, which it depends on: {advice}"
            )
        if is_repeated and "export" not in profile.methods:
            advice = "set `duplicates = False` if the library requires that."
            lines["duplicates"] = f"{note.node} already has {update}: {advice}"
        if note.kind == "raised":
            break
    return lines


def _with_ascii(plan: Plan, kind: Kind) -> Plan:
    """Return the plan with ASCII characters in place of the others, as long as unused ones are left."""
    replacements: dict[str, str] = {}

    def convert(character: str) -> str:
        unused = (each for each in character + ALPHABETS[0] if each.isascii() and each not in replacements.values())
        return replacements.setdefault(character, next(unused, character))

    return _map_values(plan, kind, convert)


def _without_repeats(plan: Plan, kind: Kind) -> Plan:
    """Return the plan with a new value for each repeated one. A new character has the same length in bytes."""
    written: set[str] = set()

    def convert(value: str) -> str:
        if value in written and kind.name == "text":
            alphabet = next((each for each in ALPHABETS if value in each), "")
            value = next((each for each in alphabet if each not in written), value)
        elif value in written:
            value = f"{value}-{len(written)}"
        written.add(value)
        return value

    return _map_values(plan, kind, convert)


def _map_values(plan: Plan, kind: Kind, convert: Callable[[str], str]) -> Plan:
    """Return the plan with `convert` applied to each value, element or character that it writes."""

    def convert_argument(action: str, argument: Any) -> Any:
        if action == TRANSACTION:
            return tuple((name, key, convert_argument(name, inner)) for name, key, inner in argument)
        if action != kind.adds:
            return argument
        if not kind.is_sequence:
            return convert(argument)
        position, content = argument
        converted = tuple(map(convert, content))
        return position, "".join(converted) if kind.name == "text" else converted

    operations = (
        msgspec.structs.replace(each, argument=convert_argument(each.action, each.argument)) for each in plan.operations
    )
    return msgspec.structs.replace(plan, operations=tuple(operations))


def _has_repeats(profile: Profile, notes: Sequence[Note]) -> bool:
    """Return whether the edits write or insert a value twice."""
    kind = profile.kind
    edits = (note for note in notes if note.kind in {"edited", "also_edited"})
    arguments: list[Any] = [note.fact("argument") for note in edits if note.fact("action") == kind.adds]
    values = list(chain.from_iterable(arguments)) if kind.is_sequence else arguments
    return kind.name not in {"counter", "set"} and len(set(values)) < len(values)


def _single_deliveries(notes: Sequence[Note]) -> Iterator[tuple[Note, str, list[str], bool]]:
    """Yield each delivery of one update: its note, the update, its missing dependencies, and whether it is a repeat."""
    given: defaultdict[str, list[str]] = defaultdict(list)
    dependencies: dict[str, list[str]] = {}
    for note in notes:
        has = given[note.node]
        if note.kind == "edited":
            update = str(note.facts[0])
            dependencies[update] = list(has)
            has.append(update)
        elif note.kind == "received":
            updates: Any = note.facts[0]
            has += [each for each in updates if each not in has]
        elif note.kind in {"called", "raised"}:
            call = str(note.fact("call"))
            if call.startswith("restarts"):
                has.clear()  # the next note lists the updates that were saved
            elif found := SINGLE_DELIVERY.fullmatch(call):
                yield note, found[1], [each for each in dependencies[found[1]] if each not in has], found[1] in has
