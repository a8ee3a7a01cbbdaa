"""Compares the code that the runs executed with the object's files."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

from ...histories.coverage import CoverageEntry
from ...usercode.functions import CONSTRUCTORS, FUNCTIONS_MAX, format_ranges, functions_by_file
from ...usercode.loading import file_of
from ...usercode.ownership import display_path
from ...usercode.sources import has_changed, read_source
from .reporting.sources import files_of
from .testbed import Testbed


def find_changed_file(testbed: Testbed) -> str:
    """Return a file of the object or its test that has changed since it was imported, or ""."""
    points = testbed.runner.points
    entered = [each.code for each in points.lines.values()]
    files = {code.co_filename for code in entered}
    files.update(file_of(sys.modules.get(base.__module__)) for kind in points.classes for base in kind.__mro__)
    files.update(map(str, files_of(testbed.template)))
    for file in sorted(files):
        if has_changed(file, [code for code in entered if code.co_filename == file]):
            return display_path(file)
    return ""


def describe_unexecuted(testbed: Testbed) -> Iterator[CoverageEntry]:
    """Yield an entry for each of the user's files in which a class or function was executed only in part."""
    executed: defaultdict[str, set[int]] = defaultdict(set)
    for file, line in testbed.runner.points.executed_lines():
        executed[file].add(line)
    sources = {file: read_source(file) for file in sorted(executed) if Path(file).is_file()}
    invariant = getattr(testbed.runner.invariant, "__name__", "")
    by_file = functions_by_file(sources, [invariant])
    for file, functions in by_file.items():
        used = {each.name.partition(".")[0] for each in functions if each.is_entered(executed[file])}
        missed = []
        for function in functions:
            path = function.name.split(".")
            if path[0] not in used or path[-1] in CONSTRUCTORS:
                continue
            if lines := function.unexecuted(executed[file]):
                missed.append((function.name, lines))
        if missed:
            name = display_path(file)
            reason = f"never executed in {name}: {_format_functions(missed)}"
            yield CoverageEntry(kind="run", name=name, treatment="checked", reason=reason, code="unexecuted")


def _format_functions(missed: Sequence[tuple[str, Sequence[int]]]) -> str:
    """Name the first functions with their unexecuted lines, and give only the first such line of the others."""
    named, others = missed[:FUNCTIONS_MAX], missed[FUNCTIONS_MAX:]
    parts = [f"{name} ({_format_lines(lines)})" for name, lines in named]
    if others:
        first_lines = sorted({lines[0] for _, lines in others})
        parts.append(f"and {len(others):,} more (from {_format_lines(first_lines)})")
    return ", ".join(parts)


def _format_lines(lines: Sequence[int]) -> str:
    return f"line{'s' * (len(lines) > 1)} {format_ranges(lines)}"
