"""The option `--limit`, which sets the limits on input and the limits of the specialized searches."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Annotated, Final

import click

from ..histories.errors import UsageError, no_such
from .options import parse_pairs
from .parameters import Option
lazy from ..checkers.limits import DEFAULTS, search_limits
lazy from ..histories.io.limits import FIELDS_BY_NAME, Limits

LimitOption = Annotated[
    list[str] | None,
    Option(
        "--limit",
        metavar="NAME=N,...",
        help="Change limits, as in bytes=16G,line=64M,events=200M,depth=500. Repeatable.",
    ),
]

_VALUE_MAX: Final = 2**60
"""A limit is passed to `read` as a size, which must fit into a machine word."""


def input_limits(texts: Sequence[str] | None) -> Limits:
    """Return the limits on input for these values of `--limit`, or raise `UsageError`."""
    return Limits(**{FIELDS_BY_NAME[name]: value for name, value in _parse(texts).items() if name in FIELDS_BY_NAME})


def apply_limits(texts: Sequence[str] | None) -> None:
    """Validate the values of `--limit`, and set the search limits among them until the command ends."""
    if texts:
        input_limits(texts)
        values = {name: value for name, value in _parse(texts).items() if name in DEFAULTS}
        click.get_current_context().with_resource(search_limits(values))


def _parse(texts: Sequence[str] | None) -> dict[str, int]:
    if not texts:
        return {}
    values = {}
    for name, text in parse_pairs(",".join(texts), "--limit", "NAME=N", "bytes=16G,depth=500").items():
        if name not in FIELDS_BY_NAME and name not in DEFAULTS:
            raise no_such("limit", name, [*FIELDS_BY_NAME, *DEFAULTS], of="--limit")
        match = re.fullmatch(r"([1-9]\d{0,17})(?:([KMGT])(?:I?B)?)?", text.upper().replace("_", ""), re.ASCII)
        if match is None:
            raise UsageError(f"--limit {name}: {text!r} is not a positive number; use a value such as 500, 64K or 16G")
        base = 1024 if "bytes" in FIELDS_BY_NAME.get(name, "") else 1000
        values[name] = min(int(match[1]) * base ** " KMGT".index(match[2] or " "), _VALUE_MAX)
    return values
