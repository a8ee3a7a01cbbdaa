"""Which question the options of `check`, `show` and `report` ask: that of the input's claims, or another."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields
from typing import Annotated, Any, Final, TypeAlias

from ..histories.errors import UsageError
from .interpreting import Interpreting
from .parameters import Option
from .reading import Reading

ClaimOption: TypeAlias = Annotated[
    list[str] | None,
    Option("--claim", metavar="ID", help="Decide this built-in claim. Default: those that the input names."),
]

NEUTRAL_OPTIONS: Final = frozenset({"accept", "limit", "lenient", "format", "encoding", "claim"})
"""The options that do not replace the check of a kept file or a saved run with that of a consistency model."""


def collect_options(
    reading: Reading, interpreting: Interpreting, *, claim: Sequence[str] | None, **shared: Any
) -> dict[str, Any]:
    """Return the options that differ from their defaults, by name.

    Raises:
        UsageError: `--claim` is combined with an option that asks another question.
    """
    options = {**shared, "claim": claim}
    for group in (reading, interpreting):
        values = ((each, getattr(group, each.name)) for each in fields(group))
        options.update({each.name: value for each, value in values if value != each.default})
    given = {name: value for name, value in options.items() if value}
    if claim and asks_other_question(given):
        other = min(given.keys() - NEUTRAL_OPTIONS).replace("_", "-")
        raise UsageError(f"a claim has its own checker, to which --{other} does not apply; omit it or --claim")
    return given


def asks_other_question(given: Mapping[str, Any]) -> bool:
    """Return whether the options ask for another check than that of the input's claims or its saved run."""
    return not NEUTRAL_OPTIONS.issuperset(given)
