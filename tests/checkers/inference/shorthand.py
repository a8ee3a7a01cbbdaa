"""A shorthand for histories whose operations do not overlap."""

from typing import Any

from upheld import Header, History, parse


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
