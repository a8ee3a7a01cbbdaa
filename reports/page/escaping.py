"""Escaping of untrusted text for the HTML report: shows invisible characters and isolates right-to-left text."""

from __future__ import annotations

import re
from typing import Any, Final

from markupsafe import Markup

from ...histories.text import escape

_LETTERS: Final = "\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufeff\U00010800-\U00010fff\U0001e800-\U0001efff"
_RIGHT_TO_LEFT: Final = re.compile(f"[{_LETTERS}](?:[{_LETTERS} ]*[{_LETTERS}])?")
"""A run of right-to-left letters, including the spaces between them."""

_CONTROL_IN_JSON: Final = re.compile(r"\\[bfnrtu]")

_STRING_OR_CODE: Final = re.compile(r'"(?:[^"\\]|\\.)*"|`([^`]+)`')
"""A value in JSON, whose backticks are data, or a name in backticks."""

ISOLATED: Final = "\u2068{}\u2069"
"""The Unicode isolate marks around text that has its own direction."""


def visible(text: str) -> str:
    """Return text that is safe to display where no markup is possible."""
    if text.isascii() and text.isprintable():
        return text
    return _RIGHT_TO_LEFT.sub(lambda found: ISOLATED.format(found[0]), escape(text))


def is_all_visible(json_text: str) -> bool:
    """Return True only if `visible` changes none of the strings in this JSON. That is faster than trying each one."""
    return json_text.isascii() and json_text.isprintable() and not _CONTROL_IN_JSON.search(json_text)


def finalize_value(value: Any) -> Any:
    """Apply `visible` to a template value, unless it is already markup."""
    return visible(value) if isinstance(value, str) and not isinstance(value, Markup) else value


def with_code(text: str) -> Markup:
    """Return markup for a sentence in which names in backticks are set as code."""
    parts = []
    end = 0
    for found in _STRING_OR_CODE.finditer(text):
        if found[1]:
            parts += [visible(text[end : found.start()]), Markup("<code>{}</code>").format(visible(found[1]))]
            end = found.end()
    return Markup("").join([*parts, visible(text[end:])])


def exact(text: str) -> Markup:
    """Return markup for text to be copied, adding no invisible characters."""
    lines = (Markup.escape(escape(line)) for line in text.split("\n"))
    return Markup("\n").join(Markup(_RIGHT_TO_LEFT.sub(r"<bdi>\g<0></bdi>", str(line))) for line in lines)  # noqa: S704 - escaped
