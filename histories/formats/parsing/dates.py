"""Conversion of dates in common formats to nanoseconds since 1970.

    2026-03-01T10:00:00.5+01:00      2026/03/01 10:00        01.03.2026 10:00:00,5
    1/3/2026 10:00:00 AM             1 Mar 2026 10:00:00     01/Mar/2026:10:00:00 +0000

With slashes, either the day or the month may come first. A number above 12 or the `--dates` option settles it. If all
dates are on the same day, it does not matter.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta, timezone
from typing import Final, Literal, TypeAlias

from ...errors import MalformedHistory

DateOrder: TypeAlias = Literal["day", "month"]
"""The component that comes first in a date such as 1/3/2026."""

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_DATE_TIME: Final = re.compile(
    r"""(?P<date>\w[\w\s/.,-]{5,28}?)(?:T|[\s,:]+)(?P<time>\d\d?:\d\d(?::\d\d)?)(?:[.,](?P<part>\d+))?
    \s*(?:(?P<half>[AP])\.?M\.?)?\s*(?:Z|UTC|GMT|(?P<hours>[+-]\d\d)(?::?(?P<minutes>\d\d))?)?""",
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)
_DATE: Final = re.compile(r"(?:[A-Z]{3,9},?\s+)?(\w+)([-/.\s]+)(\w+)[-/.,\s]+(\w+)", re.ASCII | re.IGNORECASE)
_AMBIGUOUS_DATE: Final = re.compile(r"\s*(\d\d?)([-/])(\d\d?)\2(?:\d{4}|(?<=/)\d\d)(?!\d)", re.ASCII)
_DATE_LENGTH_MAX: Final = len(" 01/03/2026")
_MONTHS: Final = {
    name: number
    for number, name in enumerate(
        ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"], 1
    )
}


def infer_date_order(texts: Iterable[str], requested: DateOrder | None) -> DateOrder | None:
    """Return whether the day or the month comes first in `texts`, or None if their format is unambiguous.

    Raises:
        MalformedHistory: Both orders are possible, and the user did not choose one.
    """
    matches = filter(None, map(_AMBIGUOUS_DATE.match, {text[:_DATE_LENGTH_MAX] for text in texts}))
    ambiguous = {(int(match[1]), int(match[3])): match[0].strip() for match in matches}
    if requested or not ambiguous:
        return requested
    if len(ambiguous) == 1 or max(ambiguous)[0] > 12:
        return "month" if all(other > 12 for _, other in ambiguous) else "day"
    if any(other > 12 for _, other in ambiguous):
        return "month"
    raise MalformedHistory(
        f"{min(ambiguous.values())} is ambiguous: the day or the month may come first",
        hint="Pass --dates day or --dates month",
    )


def parse_date(text: str, first: DateOrder | None, cache: dict[str, int]) -> int | None:
    """Return a date as nanoseconds since 1970, or None if it is invalid. The default time zone is UTC.

    Args:
        text: The date and time.
        first: Whether the day or the month comes first, if that is ambiguous.
        cache: A cache of parsed seconds, since many dates share one.
    """
    text = text.strip()
    before, _, fraction = text.partition(".")
    if before in cache and fraction.isascii() and fraction.removesuffix("Z").isdigit():
        return cache[before] * 10**9 + _fraction(fraction.removesuffix("Z"))
    match = _DATE_TIME.fullmatch(text)
    if match is None:
        return None
    date, time, fraction, am_pm, hours, minutes = match.groups()
    cache_key = text[: match.end("time")] + (f"{am_pm}{hours}{minutes}" if am_pm or hours else "")
    if cache_key not in cache:
        offset = timedelta(hours=int(hours or 0), minutes=int((hours or "+")[0] + (minutes or "0")))
        try:
            moment = datetime(*_day(date, first), *_hour(time, am_pm), tzinfo=timezone(offset))
        except ValueError, KeyError, OverflowError:
            return None
        cache[cache_key] = (moment - EPOCH) // timedelta(seconds=1)
    return cache[cache_key] * 10**9 + _fraction(fraction or "")


def _fraction(digits: str) -> int:
    """Convert the fractional digits of a second to nanoseconds."""
    return int(digits[:9].ljust(9, "0"))


def _day(date: str, first: DateOrder | None) -> tuple[int, int, int]:
    """Return the year, month and day. Raises `ValueError` or `KeyError` for an invalid date."""
    match = _DATE.fullmatch(date)
    if match is None:
        raise ValueError
    one, separator, other, last = match.groups()
    if len(one) == 4:
        return int(one), int(other), int(last)
    year = int(last) + 2000 * (len(last) == 2)
    if one.isalpha():
        return year, _MONTHS[one[:3].lower()], int(other)
    if other.isalpha():
        return year, _MONTHS[other[:3].lower()], int(one)
    if separator == ".":
        return year, int(other), int(one)
    if first is None:
        raise ValueError
    return (year, int(other), int(one)) if first == "day" else (year, int(one), int(other))


def _hour(time: str, am_pm: str | None) -> tuple[int, int, int]:
    """Return the hour (0 to 23), minute and second."""
    hour, minute, second = (*map(int, time.split(":")), 0)[:3]
    if am_pm is None:
        return hour, minute, second
    if not 1 <= hour <= 12:
        raise ValueError
    return hour % 12 + 12 * (am_pm in "pP"), minute, second
