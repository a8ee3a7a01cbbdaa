"""The text that says what a pass of a user's nodes did not reach."""

from __future__ import annotations

from collections.abc import Sequence

from ..claims.code_coverage import CodeCoverage
from ..claims.conformance.suite import HANDLER_RACES
from ..claims.results import GroupResult
from ..harness.faults import PROFILES
from ..histories.text import counted
from ..usercode.functions import FUNCTIONS_MAX, format_ranges
from ..usercode.ownership import display_path


def unreached_lines(code: CodeCoverage | None, groups: Sequence[GroupResult], limit: str = HANDLER_RACES) -> list[str]:
    """Return the lines for the first screen of a pass. `limit` is the main thing that is not simulated."""
    if code is None:
        return []
    return [
        *_unexecuted_lines(code),
        _describe_untried(groups),
        f"not simulated: {limit}, and more; see docs/limits.md",
    ]


def unreached_in_program(groups: Sequence[GroupResult], limit: str) -> list[str]:
    """Return the lines for the first screen of a program's pass."""
    return [
        _describe_untried(groups),
        f"not simulated: {limit}, and the program's own threads, files and sockets; its code coverage was not measured",
    ]


def unreached_in_goroutines(groups: Sequence[GroupResult]) -> list[str]:
    """Return the lines for the first screen of the pass of a Go node with goroutines."""
    races = "those on plain memory (use `go test -race`), and those during a sync"
    return [
        _describe_untried(groups),
        f"races not explored: {races}; goroutines switched at random at locks, channels and atomics",
        "not simulated: the program's own files and sockets; its code coverage was not measured",
    ]


def _describe_untried(groups: Sequence[GroupResult]) -> str:
    """Return a line with the cluster sizes that ran and, if no run could have a clock fault, how to inject one."""
    sizes = sorted({size for group in groups for size in group.sizes})
    line = f"not tried: cluster sizes other than {', '.join(map(str, sizes))} (--nodes N)"
    if any(kind in PROFILES["clocks"] for group in groups for kind in group.faults):
        return line
    return f"{line}; clock skew (--faults clock-offset --beyond-budget)"


def _unexecuted_lines(code: CodeCoverage) -> list[str]:
    if not code.runs:
        return [
            "executed code was not measured: every run was read from the results file, or sys.monitoring was in use"
        ]
    names = code.functions
    if not (missed := sum(len(file.lines) for file in code.unexecuted)):
        return []
    omitted = len(names) - FUNCTIONS_MAX
    total = f"{missed:,} of {counted(code.statements, 'statement')}"
    if names:
        total = f"{', '.join(names[:FUNCTIONS_MAX])}{f' and {omitted:,} more' if omitted > 0 else ''} (in all, {total})"
    return [f"{_never_executed(code)}: {total}; --details lists the lines"]


def never_ran_lines(code: CodeCoverage | None) -> list[str]:
    """Return the functions that no run entered, and the likely causes, for nodes that did too little to be tested."""
    if code is None or not code.runs or not code.functions:
        return []
    names = sorted(code.functions, key=lambda name: name not in code.hints)
    line = f"{_never_executed(code)}: {', '.join(names[:FUNCTIONS_MAX])}"
    if len(names) > FUNCTIONS_MAX:
        line += f" and {len(names) - FUNCTIONS_MAX:,} more"
    return [line, *(f"{name}: {hint}" for name, hint in code.hints.items())]


def unreached_details(code: CodeCoverage | None) -> list[str]:
    """Return the functions and lines of each file that no run executed, below a heading."""
    if code is None or not code.unexecuted:
        return []
    lines = [f"{_never_executed(code).capitalize()}:"]
    for file in code.unexecuted:
        lines.append(f"  {display_path(file.path)}: line{'s' * (len(file.lines) > 1)} {format_ranges(file.lines)}")
        lines += [f"    functions: {', '.join(file.functions)}"] if file.functions else []
    return lines


def _never_executed(code: CodeCoverage) -> str:
    if code.runs_unmeasured:
        return f"not executed in {counted(code.runs, 'run')} ({code.runs_unmeasured:,} more not measured)"
    return "never executed"
