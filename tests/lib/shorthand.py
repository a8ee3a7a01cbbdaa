"""A shorthand for small histories, and for tables of their verdicts."""

from typing import Any

import pytest

from upheld import Header, History, parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name

UPHELD, REFUTED, UNDECIDED = "upheld", "refuted", "undecided"


def history(text: str, **header: Any) -> History:
    """Parse operations separated by semicolons: `0 put 1 -> 2` completed, `0 put 1` is pending, and events stay as they are."""
    lines = []
    for line in filter(None, map(str.strip, text.split(";"))):
        request, arrow, result = line.partition("->")
        process, action, *argument = request.split(None, 2)
        if action in {"invoke", "ok", "fail", "info"}:
            lines.append(line)
            continue
        lines.append(f"{process} invoke {action} {''.join(argument)}")
        lines += [f"{process} ok {action} {result}"] if arrow else []
    columns = parse("\n".join(lines)).columns
    return History(columns, header=Header(**header), lines=range(1, len(lines) + 1))


def case(name: str, expected: str, text: str, header: dict[str, Any] | None = None, **question: Any) -> Any:
    """Return a row for `verdicts`. `question` has the options of the check, such as `model`."""
    return pytest.param(text, header or {}, question, expected, id=name)


def slow(row: Any) -> Any:
    """Return the row for the slow tests. It is quick, but a table has too many rows for the default run."""
    return pytest.param(*row.values, id=row.id, marks=pytest.mark.slow)


def verdicts(*rows: Any) -> Any:
    """Return a test that checks the history of each row, and expects exactly its verdict."""

    @pytest.mark.parametrize(("text", "header", "question", "expected"), rows)
    def test(text: str, header: dict[str, Any], question: dict[str, Any], expected: str) -> None:
        verdict = assess(history(text, **header), is_summary=True, has_closing=False, **question).verdict
        assert verdict_name(verdict) == expected, str(verdict)

    return test
