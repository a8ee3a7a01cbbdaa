"""Small seeded histories of every model, and writers for the formats that upheld only reads.

An operation is a dict with the keys process, action, key, argument, result, outcome, start and end. Its optional
`columns`, `request` and `response` are further fields.
"""

import csv
import io
import json
import random

from upheld import MISSING, Event, Header, History, Kind, write_history
from upheld.histories.values import freeze, thaw
from upheld.specs.model import Call, is_by_process
from upheld.specs.objects.registry import MODELS

NUMBERS = 6
"""Written values are below this number, so some repeat."""


def operations_of(name, seed, *, size=9, without=()):
    """Return overlapping operations of a correct object. For an odd seed, one result is copied from another operation."""
    rng, model, states, operations = (
        random.Random(f"{name} {seed}"),
        MODELS[name].for_generation(MODELS[name].call_mix.initial),
        {},
        [],
    )
    while len(operations) < size:
        key, process = rng.choice("xy"), len(operations) % 3
        whole = None if name == "versioned-kv" else key  # its keys share the revision
        state = states.get(whole, model.initial())
        call = model.call_mix.random_call(rng.getrandbits(16), key, rng.randrange(1, NUMBERS), state)
        call = Call(call.action, key, call.argument, process if is_by_process(model) else None)
        shard = (key, call.argument) if name == "multiset" else whole  # its state is the count of one element
        steps = list(model.step(states.get(shard, model.initial()), call))
        if call.action in without or not steps:
            continue
        states[shard], result = rng.choice(steps)
        now = 20 * len(operations) + 100
        times = {"start": now - 2 * rng.randrange(1, 12), "end": now + 2 * rng.randrange(12) + 1}
        fields = {"action": call.action, "key": key, "argument": thaw(call.argument), "result": thaw(result)}
        operations.append({"process": process, **fields, "outcome": "ok", **times})
    pairs = [
        (one, other)
        for one in operations
        for other in operations
        if one["action"] == other["action"] != "txn" and one["result"] != other["result"]
    ]
    if seed % 2 and pairs:
        one, other = rng.choice(pairs)
        one["result"] = other["result"]
    return operations


def history_of(operations, initial=MISSING):
    events = []
    for each in operations:
        shared = {"process": each["process"], "action": each["action"], "key": each["key"]}
        shared["extra"] = freeze(each.get("columns", {}))
        result = freeze(each["result"]) if each["outcome"] == "ok" else MISSING
        events.append(Event(kind=Kind.INVOKE, value=freeze(each["argument"]), time=each["start"], **shared))
        events.append(Event(kind=Kind(each["outcome"]), value=result, time=each["end"], **shared))
    return History.of_events(sorted(events, key=lambda event: event.time), header=Header(initial=initial))


def _row(each):
    names = {"process": "client", "action": "op", "argument": "value", "outcome": "status"}
    row = {
        names.get(name, name): value for name, value in each.items() if name not in {"columns", "request", "response"}
    }
    return {**row, **each.get("columns", {})}


def _records(operations):
    return "".join(json.dumps(_row(each)) + "\n" for each in operations)


def _table(operations):
    text, rows = io.StringIO(), [_row(each) for each in operations]
    writer = csv.DictWriter(text, dict.fromkeys(name for row in rows for name in row))
    writer.writeheader()
    plain = ("op", "status")
    for row in rows:
        writer.writerow({name: "" if v is None else v if name in plain else json.dumps(v) for name, v in row.items()})
    return text.getvalue()


def _porcupine(operations):
    return json.dumps(
        [
            {
                "ClientId": each["process"],
                "Input": {
                    "Op": each["action"],
                    "Key": each["key"],
                    "Value": each["argument"],
                    **each.get("request", {}),
                },
                "Call": each["start"],
                "Output": {"Value": each["result"], "Err": each["outcome"].upper(), **each.get("response", {})},
                "Return": each["end"],
                **each.get("columns", {}),
            }
            for each in operations
        ]
    )


def _attribute(value):
    if isinstance(value, list):
        return {"arrayValue": {"values": [*map(_attribute, value)]}}
    if isinstance(value, dict):
        return {"kvlistValue": {"values": _attributes(value)}}
    kinds = {bool: "boolValue", int: "intValue", str: "stringValue", float: "doubleValue"}
    return {} if value is None else {kinds[type(value)]: str(value) if type(value) is int else value}


def _attributes(fields):
    return [{"key": name, "value": _attribute(value)} for name, value in fields.items()]


def _spans(operations):
    spans = []
    for row in map(_row, operations):
        times = {"startTimeUnixNano": str(row.pop("start")), "endTimeUnixNano": str(row.pop("end"))}
        spans.append({"name": row.pop("op"), **times, "attributes": _attributes(row)})
    return json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})


_TEXT_WRITERS = {"records": _records, "table": _table, "porcupine": _porcupine, "otlp": _spans}
FORMATS = ("jsonl", "json", "edn", "jepsen-json", "csv", "short", *_TEXT_WRITERS)


def formats_of(name):
    """Return the formats that can express the model. A Porcupine read has no argument, but some models' reads do."""
    return [each for each in FORMATS if each != "porcupine" or name not in {"log", "versioned-kv"}]


def write(operations, format_name, path):
    """Write the operations in one of FORMATS, and return the path."""
    if format_name in _TEXT_WRITERS:
        path.write_text(_TEXT_WRITERS[format_name](operations))
    else:
        write_history(history_of(operations), path, format=format_name)
    return path
