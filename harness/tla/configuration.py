"""The configuration file of a TLC model. Source of the grammar: `ModelConfig.java` in TLC."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final, Self

from ...histories.errors import UsageError, no_such

_KEYWORD: Final = re.compile(
    r'"[^"\n]*"|\b(CONSTANTS?|(?:ACTION_)?CONSTRAINTS?|INVARIANTS?|PROPERTY|PROPERTIES|INIT|NEXT|SPECIFICATION|VIEW'
    r"|SYMMETRY|ALIAS|POSTCONDITIONS?|CHECK_DEADLOCK|_PERIODIC|_RL_REWARD|_POSSIBLE)\b"
)
_COMMENT: Final = re.compile(r'("[^"\n]*")|\\\*[^\n]*|\(\*(?:(?!\(\*).)*?\*\)', re.DOTALL)
_NUMBER: Final = re.compile(r"\b(\w+)\s*=\s*-?\d+\b")


@dataclass(frozen=True)
class Configuration:
    """The sections of a configuration in order, each as its keyword in the singular and its text without comments."""

    path: Path
    sections: tuple[tuple[str, str], ...]

    @classmethod
    def read(cls, path: Path) -> Self:
        """Read a file, or raise `OSError`."""
        text = _without_comments(path.read_text("utf-8-sig", errors="replace"))
        keywords = [found for found in _KEYWORD.finditer(text) if found[1]]
        starts = [*(found.start() for found in keywords), len(text)]
        sections = [
            (_singular(found[1]), text[found.end() : end].strip())
            for found, end in zip(keywords, starts[1:], strict=True)
        ]
        unknown = text[: starts[0]].strip()  # left for TLC to refuse
        return cls(path, (*[("", unknown)] * bool(unknown), *sections))

    def __str__(self) -> str:
        return "".join(f"{keyword} {text}\n" for keyword, text in self.sections)

    def text_of(self, keyword: str) -> str:
        """Return the content of all sections with this keyword on one line, which is empty if there is none."""
        return " ".join(word for each, text in self.sections if each == keyword for word in text.split())

    def without(self, *keywords: str) -> Self:
        return replace(self, sections=tuple(each for each in self.sections if each[0] not in keywords))

    def with_section(self, keyword: str, text: str) -> Self:
        return replace(self, sections=(*self.sections, (keyword, text))) if text else self

    def with_bounds(self, bounds: Mapping[str, int]) -> Self:
        """Return the configuration with other values for some numeric constants, or raise `UsageError`."""
        constants = self.text_of("CONSTANT")
        numeric = _NUMBER.findall(constants)
        for name in bounds.keys() - numeric:
            raise UsageError(f"{no_such('numeric constant', name, numeric, of=str(self.path))}; edit others there")
        if not bounds:
            return self
        changed = _NUMBER.sub(
            lambda each: f"{each[1]} = {bounds[each[1]]}" if each[1] in bounds else each[0], constants
        )
        return self.without("CONSTANT").with_section("CONSTANT", changed)


def _singular(keyword: str) -> str:
    return keyword if keyword == "ALIAS" else keyword.replace("IES", "Y").removesuffix("S")


def _without_comments(text: str) -> str:
    """Remove the comments, of which one may contain another, from the innermost outward."""
    stripped = _COMMENT.sub(lambda found: found[1] or " ", text)
    return text if stripped == text else _without_comments(stripped)
