"""Options shared by several commands, and parsers for option values."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import redirect_stderr
from io import StringIO
from pathlib import Path
from typing import Annotated, Final

from ..histories.durations import parse_duration
from ..histories.errors import UsageError
from .parameters import Option
lazy from ..histories.values import Value, freeze
lazy from .listing import LISTS


def name_completer(*lists: str) -> Callable[[str], list[str]]:
    """Return a shell completer for the names in these lists. In a comma-separated value it completes the last name."""

    def complete(incomplete: str) -> list[str]:
        before, comma, prefix = incomplete.rpartition(",")
        with redirect_stderr(StringIO()):  # do not print plugin errors while the user is typing
            names = dict.fromkeys(row[what.removesuffix("s")] for what in lists for row in LISTS[what]([]))
        return [f"{before}{comma}{name}" for name in names if name.startswith(prefix) and ":" not in name]

    return complete


StoreOption = Annotated[Path, Option("--store", envvar="UPHELD_STORE", metavar="DIR", help="Directory for saved runs.")]
ModelOption = Annotated[
    str | None,
    Option(
        "--model",
        metavar="NAME",
        autocompletion=name_completer("models"),
        help="Model from `upheld list models`, or file.py:Model.",
    ),
]
ConsistencyOption = Annotated[
    str | None,
    Option(
        "--consistency",
        metavar="C,...",
        autocompletion=name_completer("consistency"),
        help="Consistency models to check: ids, or families such as session.",
    ),
]
ConditionOption = Annotated[
    str | None,
    Option(metavar="strict|durable|local|set", help="Check strict, durable, local or set linearizability."),
]
ExcerptOption = Annotated[
    bool,
    Option("--excerpt", help="Treat the history as part of a longer one: values may have been written outside it."),
]

STORE: Final = Path("runs")


def parse_time_range(text: str | None, option: str) -> tuple[int | None, int | None]:
    """Parse a range such as `80ms..1.5s` or `2s..` into nanoseconds (None if open), or raise `UsageError`."""
    if text is None:
        return None, None
    moment = r"(\d+(?:\.\d+)?(?:ns|us|ms|s|m|h))?"
    match = re.fullmatch(rf"{moment}\.\.{moment}", text)
    if match is None or text == "..":
        raise UsageError(f"{option}: {text!r} is not a time range; use a value such as 80ms..1.5s, 2s.. or ..90ms")
    return parse_nanoseconds(match[1], option), parse_nanoseconds(match[2], option)


def parse_nanoseconds(text: str | None, option: str) -> int | None:
    """Parse a duration such as `5ms` or `1.5s` into nanoseconds, or raise `UsageError`."""
    return None if text is None else round(parse_duration(text, option, unit="ns", requires_unit=True))


def json_value(text: str) -> Value:
    """Parse `text` as JSON, or return it as a string if it is not valid JSON."""
    try:
        return freeze(json.loads(text))
    except ValueError, RecursionError:
        return text


def parse_pairs(text: str | None, option: str, form: str, example: str) -> dict[str, str]:
    """Parse a list such as `a=1,b=2`, or raise `UsageError` with the `form` of a pair and an `example`."""
    parts = [part.partition("=") for part in (text or "").split(",") if part.strip()]
    if not all(name.strip() and value.strip() for name, _, value in parts):
        raise UsageError(f"{option}: {text!r} is not a list of {form} pairs; use a value such as {example}")
    return {name.strip(): value.strip() for name, _, value in parts}
