"""Collects the lines that the reader of a log skips; `remnants` looks for damaged operations among them."""

from __future__ import annotations

from typing import Final

from ..coverage import CoverageEntry

DAMAGED_LINES: Final = CoverageEntry(
    kind="line",
    name="damaged-lines",
    treatment="unchecked",
    reason="looks like a part of an operation",
    remedy="repair or remove the line",
)
_EXAMPLES_MAX: Final = 1000
_LINE_LENGTH_MAX: Final = 4000
_DIGITS_AS_ZERO: Final = str.maketrans("123456789", "0" * 9)


class LogLines:
    """The skipped lines of a log, and examples of those that were read. Lines that differ in digits are kept once."""

    def __init__(self) -> None:
        self.examples: set[str] = set()
        self.skipped: dict[str, tuple[int, int]] = {}  # the first line number and the count

    def add(self, number: int, line: str, *, is_read: bool) -> None:
        if is_read and len(self.examples) >= _EXAMPLES_MAX:
            return
        line = line[:_LINE_LENGTH_MAX].translate(_DIGITS_AS_ZERO)
        if is_read:
            self.examples.add(line)
        else:
            first, count = self.skipped.get(line, (number, 0))
            self.skipped[line] = first, count + 1
