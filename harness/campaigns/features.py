"""The features that a claim rests on and the actions of a workload. Each must work in at least one run for a pass."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace

from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...histories.history import History


@dataclass(frozen=True, kw_only=True)
class Feature:
    """Something that a system must do in at least one run of a claim, such as installing a snapshot.

    Unlike an antecedent, it does not make the other runs vacuous.

    Attributes:
        name: The name of the feature.
        uses: Counts how often it worked in a run. It returns None if the run does not show this, as without notes.
        reason: What was observed if it never worked, such as `no node installed a snapshot`.
        remedy: What the user should do then.
        notes: The kinds of note that show its use. In a suite, its claims apply only if the nodes record one of them.
    """

    name: str
    uses: Callable[[Evidence], int | Mapping[str, int] | None]
    reason: str
    remedy: str
    notes: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class RuleFeature(Feature):
    """A rule for the evidence of a service's clients. Several may share a name.

    It is required only if some run could have met it, and reported only if none did. If only the runs reveal what it
    is about, such as the patterns that a function searches for, `uses` returns a count for each of these subjects.

    Attributes:
        is_essential: Whether the user cannot accept a pass without it.
    """

    is_essential: bool


def key_of(feature: Feature) -> str:
    """Return the key of a feature's count in the result of `count_uses`."""
    return feature.reason if isinstance(feature, RuleFeature) else feature.name


def select_features(features: Iterable[Feature], uses: Mapping[str, int]) -> list[Feature]:
    """Return the features that a verdict accounts for, given the sum of `count_uses`. Each name occurs once."""
    selected: dict[str, Feature] = {}
    for each in features:
        if not isinstance(each, RuleFeature):
            selected.setdefault(each.name, each)
            continue
        for key, count in sorted(uses.items()):
            if not count and (key == each.reason or key.startswith(f"{each.reason}: ")):
                selected.setdefault(each.name, replace(each, reason=key))
    return list(selected.values())


def count_uses(features: Iterable[Feature], evidence: Evidence) -> dict[str, int]:
    """Return how often each feature worked in a run. A feature is absent if the run does not show this."""
    counts: dict[str, int] = {}
    for each in features:
        uses = each.uses(evidence)
        if isinstance(uses, Mapping):
            counts |= {f"{key_of(each)}: {subject}": count for subject, count in uses.items()}
        elif uses is not None:
            counts[key_of(each)] = int(uses)
    return counts


def count_successes(history: History) -> dict[str, int]:
    """Return the number of operations that completed ok, for each action that a client invoked."""
    successes: dict[str, int] = {}
    for operation in history.operations:
        successes[operation.action] = successes.get(operation.action, 0) + (operation.outcome is Kind.OK)
    return successes
