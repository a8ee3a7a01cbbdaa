"""The coverage of a specification's actions and a mapping's fields by the runs or schedules of a `Refines` claim."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ..histories.coverage import CoverageEntry
from .claim import Claim, Trials
lazy from ..checkers.traces.refines import mappings_of
lazy from ..specs.protocols.rules import rules_of


def action_entries(claim: Claim, steps: Mapping[str, int]) -> Iterator[CoverageEntry]:
    """Yield an entry for each action of the claim's specification.

    Args:
        claim: The claim. There are no entries unless its checker is `Refines`.
        steps: How often each action was taken, or 0 if it was taken but not counted. Other actions are absent.
    """
    mappings = mappings_of(claim.by.checker) if isinstance(claim.by, Trials) else []
    protocols = (mapping.protocol for mapping in mappings if hasattr(mapping, "protocol"))
    declared = (action.name for protocol in protocols for action in rules_of(protocol).actions)
    for name in dict.fromkeys((*declared, *steps) if mappings else ()):
        if name in steps:
            yield CoverageEntry(kind="action", name=name, treatment="checked", count=steps[name])
        else:
            yield CoverageEntry(
                kind="action",
                name=name,
                treatment="ignored",
                reason="no run took this action of the specification",
                remedy="check the notes, the trace mapping, the workload and the faults",
            )


def field_entries(compared: Mapping[str, int]) -> Iterator[CoverageEntry]:
    """Yield an entry for each field that a trace mapping expected, but whose count of comparisons is 0."""
    for name in sorted(name for name, count in compared.items() if not count):
        yield CoverageEntry(
            kind="field",
            name=name,
            treatment="ignored",
            reason="expected by the trace mapping, but compared in no run",
            remedy="use the same name in the note and in expected_fields",
        )
