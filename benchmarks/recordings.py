"""Convert a history to the formats that upheld reads but does not write, imitating the tools that produce them.

python benchmarks/recordings.py FORMAT HISTORY FILE
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import chain
from pathlib import Path
from typing import Any, Final, TypeAlias

import msgspec

Event: TypeAlias = dict[str, Any]
NEVER: Final = 2**63 - 1
"""Porcupine's return time for an operation that did not return."""


def operations(events: Iterable[Event]) -> Iterator[Event]:
    """Yield the operations in completion order, then those that never completed. A pending one has no end time."""
    open_invocations: dict[Any, Event] = {}
    for event in events:
        if event["type"] == "invoke":
            open_invocations[event["process"]] = event
        else:
            yield _operation(open_invocations.pop(event["process"]), event)
    for event in open_invocations.values():
        yield _operation(event, {"type": "info"})


def _operation(invocation: Event, completion: Event) -> Event:
    is_ok = completion["type"] == "ok"
    return {
        "client": invocation["process"],
        "op": invocation["f"],
        "key": str(invocation["key"]),
        "value": invocation.get("value"),
        "result": completion.get("value"),
        "status": completion["type"],
        "start": invocation["time"],
        "end": completion.get("time") if is_ok or completion["type"] == "fail" else None,
    }


def table(events: Iterable[Event]) -> Iterator[str]:
    """Yield CSV with one row per operation."""
    names = ("client", "op", "key", "value", "result", "status", "start", "end")
    yield ",".join(names)
    for operation in operations(events):
        yield ",".join(_cell(operation[name]) for name in names)


def table_in_ms(events: Iterable[Event]) -> Iterator[str]:
    """Yield CSV with one row per event, with times in milliseconds."""
    yield "process,type,f,key,value,time_ms"
    for event in events:
        cells = [_cell(event.get(name)) for name in ("process", "type", "f", "key", "value")]
        yield ",".join((*cells, f"{event['time'] / 1e6:.6f}"))


def _cell(value: Any) -> str:
    text = "" if value is None else value if isinstance(value, str) else to_json(value)
    return '"{}"'.format(text.replace('"', '""')) if '"' in text or "," in text else text


def records(events: Iterable[Event]) -> Iterator[str]:
    """Yield one JSON object per operation."""
    return map(to_json, operations(events))


def log(events: Iterable[Event]) -> Iterator[str]:
    """Yield one logfmt line per operation."""
    for operation in operations(events):
        yield " ".join(f"{name}={to_json(value)}" for name, value in operation.items() if value is not None)


def porcupine(events: Iterable[Event]) -> Iterator[str]:
    """Yield a JSON array of Porcupine operations."""
    separator = "["
    for operation in operations(events):
        request = {"Op": operation["op"], "Key": operation["key"], "Value": _text(operation["value"])}
        response = {"Value": _text(operation["result"])}
        end = NEVER if operation["end"] is None else operation["end"]
        yield separator + to_json(
            {
                "ClientId": operation["client"],
                "Input": request,
                "Call": operation["start"],
                "Output": response,
                "Return": end,
            }
        )
        separator = ","
    yield "]"


def etcd(events: Iterable[Event]) -> Iterator[str]:
    """Yield etcd requests: a range request for each read, and a transaction for each write."""
    for operation in operations(events):
        error = "" if operation["end"] is not None else "timeout"
        if operation["op"] == "get":
            request = {"Type": "range", "Range": {"Start": operation["key"], "End": "", "Revision": 0}, "Txn": None}
            entries = (
                [{"Key": operation["key"], "Value": {"Value": operation["result"]}}]
                if operation["result"] is not None
                else []
            )
            response = {"Range": {"KVs": entries, "Count": len(entries)}, "Error": error}
        else:
            put = {
                "Type": "put-operation",
                "Put": {"Key": operation["key"], "Value": {"Value": _text(operation["value"])}},
            }
            request = {"Type": "txn", "Range": None, "Txn": {"OperationsOnSuccess": [put]}}
            response = {"Txn": {"Results": [{}]}, "Error": error}
        times = {"Call": operation["start"], "Return": operation["end"] or operation["start"]}
        yield to_json({"ClientId": operation["client"], "Input": request, "Output": response, **times})


def spans(events: Iterable[Event]) -> Iterator[str]:
    """Yield one OpenTelemetry span per operation."""
    for operation in operations(events):
        attributes = [
            {"key": name, "value": {"stringValue": _text(operation[name])}}
            for name in ("client", "key", "value", "result")
            if operation[name] is not None
        ]
        times = {"startTimeUnixNano": str(operation["start"]), "endTimeUnixNano": str(operation["end"] or 0)}
        span = {"name": operation["op"], "kind": 3, "attributes": attributes, **times}
        yield to_json({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})


def _text(value: Any) -> str:
    return value if isinstance(value, str) else "" if value is None else to_json(value)


def by_client(events: Iterable[Event]) -> Iterator[str]:
    """Yield the events grouped by client, as in concatenated client logs."""
    logs: dict[Any, list[str]] = {}
    for event in events:
        logs.setdefault(event["process"], []).append(to_json(event))
    return chain.from_iterable(logs.values())


def by_client_with_index(events: Iterable[Event]) -> Iterator[str]:
    """Yield the events grouped by client, each with its index in the whole history."""
    return by_client({"index": index, **event} for index, event in enumerate(events))


def jepsen_log(events: Iterable[Event]) -> Iterator[str]:
    """Yield the events as lines of Jepsen's log."""
    for event in events:
        value = to_json(event.get("value")).replace(",", " ").replace("null", "nil")
        yield f"INFO  jepsen.util - {event['process']}\t:{event['type']}\t:{event['f']}\t[{event['key']} {value}]"


def notation(events: Iterable[Event]) -> Iterator[str]:
    """Yield the events in the short notation."""
    for event in events:
        value = f" {to_json(event['value'])}" if "value" in event else ""
        yield f"{event['process']} {event['type']} {event['f']} {event['key']}:{value}"


def to_json(value: Any) -> str:
    return msgspec.json.encode(value).decode()


BY_TIME: Final = "joined-logs"
"""The format whose events can be ordered only by their timestamps."""
RECORDINGS: Final[Mapping[str, Callable[[Iterable[Event]], Iterator[str]]]] = {
    "operations-csv": table,
    "operations-json": records,
    "operations-logfmt": log,
    "events-in-ms": table_in_ms,
    "porcupine": porcupine,
    "etcd": etcd,
    "otlp": spans,
    "jepsen-log": jepsen_log,
    "short-without-end": notation,
    "indices-out-of-order": by_client_with_index,
    BY_TIME: by_client,
}
"""The line generator of each format. The file's last line is written without a newline."""


def main() -> None:
    """Convert a JSON Lines file, which must have a header, to the given format."""
    format_name, source, target = sys.argv[1:]
    with Path(source).open("rb") as lines, Path(target).open("w", encoding="utf-8") as file:
        next(lines)
        separator = ""
        for line in RECORDINGS[format_name](map(msgspec.json.decode, lines)):
            file.write(separator + line)
            separator = "\n"


if __name__ == "__main__":
    main()
