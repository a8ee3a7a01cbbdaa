"""Reading the events of a text log with a regular expression, as ShiViz does."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from ...histories.errors import MalformedHistory, UsageError
from ...histories.formats.line_based.fields import decode_lines
from ...histories.io.sources import Source
from .lines import Line

TEXT_FIELDS: Final = frozenset({"host", "event"})
"""The groups that stay text whatever they contain, as in GoVector's format."""

_NAMED_GROUP: Final = re.compile(r"(\\.)|\(\?<(?=\w+>)", re.DOTALL)
_JSON_VALUE: Final = re.compile(r"-?(?:0|[1-9]\d*)(?:\.\d+)?|true|false|null|[\[{].*[\]}]", re.DOTALL)


def compile_pattern(text: str) -> re.Pattern[str]:
    """Compile a regular expression whose groups are named as `(?P<name>...)` or `(?<name>...)`.

    Raises:
        UsageError: It is invalid, or has no named group.
    """
    try:
        pattern = re.compile(_NAMED_GROUP.sub(lambda match: match[1] or "(?P<", text), re.MULTILINE)
    except (re.error, OverflowError, RecursionError) as error:
        raise UsageError(f"--pattern is not a regular expression: {getattr(error, 'msg', error)}") from error
    if not pattern.groupindex:
        raise UsageError(r"--pattern has no named group; name each field, as in '(?<node>\S+) term=(?<term>\d+)'")
    return pattern


def matches_in(source: Source, pattern: re.Pattern[str], unmatched: list[int]) -> Iterator[Line]:
    """Yield an event for each match, and add the numbers of the nonblank lines that no match touches to `unmatched`.

    Raises:
        MalformedHistory: The log is not text.
        UsageError: The pattern matches nowhere.
    """
    try:
        text = re.sub(r"\r\n?", "\n", decode_lines(list(source), 1))
    except MalformedHistory as problem:
        raise problem.located(path=source.path) from problem
    lines, number, at, untouched = text.split("\n"), 1, 0, 1

    def pass_over(end: int) -> None:
        passed = enumerate(lines[untouched - 1 : end - 1], untouched)
        unmatched.extend(each for each, line in passed if line.strip())

    for match in pattern.finditer(text):
        if not match[0].strip():
            continue
        number, at = number + text.count("\n", at, match.start()), match.start()
        pass_over(number)
        untouched = number + match[0].count("\n", 0, -1) + 1
        fields = {name: _value_of(name, value) for name, value in match.groupdict().items() if value is not None}
        yield number, fields, json.dumps(fields)
    if untouched == 1 and text.strip():
        raise UsageError(f"{source.path}: --pattern matches nowhere; the log begins with {text.lstrip()[:120]!r}")
    pass_over(len(lines) + 1)


def _value_of(name: str, text: str) -> Any:
    """Return the JSON value that a group spells, or else its text. TLC escapes the quotes in a clock."""
    if name not in TEXT_FIELDS and _JSON_VALUE.fullmatch(text):
        for spelling in (text, text.replace('\\"', '"')):
            with suppress(ValueError, RecursionError):
                return json.loads(spelling)
    return text
