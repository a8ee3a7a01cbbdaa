"""Changes of single values in a trace of etcd's Raft library."""

from __future__ import annotations

import json
from collections.abc import Iterator
from random import Random
from typing import Any

Path = tuple[str | int, ...]
ROLES = ("StateFollower", "StateCandidate", "StateLeader")


def values_in(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    if isinstance(value, dict | list):
        for key, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from values_in(each, (*path, key))
    else:
        yield path, value


def field_of(path: Path) -> str:
    return ".".join(key for key in path if isinstance(key, str))


def is_choice(event: dict[str, Any], field: str, previous: dict[str, Any] | None) -> bool:
    """Whether another value could be correct too, as `EtcdRaft` lists. `previous` is the node's last event."""
    name = event["name"]
    if field in {"name", "nid"} or field.startswith("prop.cc.changes"):
        return True
    if name == "InitState":
        return field in {"log", "state.commit"}
    if name == "ApplyConfChange" and field == "prop.cc.newconf":
        return not event["conf"][0]
    if name == "ApplyConfChange" and not event["conf"][0]:
        return field == "log"
    if name == "BecomeFollower":
        is_starting = previous is not None and previous["name"] == "ApplyConfChange" and not previous["state"]["term"]
        return field == "state.term" or (is_starting and field.startswith("state."))
    if field == "role":
        return event["role"] == "StatePreCandidate" and previous is not None and previous["role"] != event["role"]
    if name.startswith("Receive"):
        return field.startswith("msg.") and field not in {"msg.to", "msg.vote"}
    if name == "SendAppendEntriesRequest":
        return field in {"msg.to", "msg.index", "msg.entries"} or (field == "msg.logTerm" and is_initial(event))
    if name == "SendRequestVoteRequest":
        return field == "msg.logTerm" and is_initial(event)
    return name == "SendRequestVoteResponse" and field == "msg.reject"


def is_initial(event: dict[str, Any]) -> bool:
    """Whether the message may name an entry of the recorder's initial snapshot."""
    return event["msg"]["index"] <= 10


def changed(value: Any, rng: Random) -> Any:
    if isinstance(value, bool):
        return not value
    if isinstance(value, int):
        return value + rng.choice((1, -1)) if value else 1
    if value.isdigit():
        return str(int(value) + 1)
    others = ROLES if value.startswith("State") else ("MsgApp", "MsgAppResp", "MsgVote")
    return rng.choice([each for each in others if each != value])


def choose_changes(lines: list[str], count: int, rng: Random) -> Iterator[tuple[int, str, str]]:
    """Yield a line number, a field and the changed line, for `count` different fields whose values are determined."""
    places: dict[str, list[tuple[int, Path]]] = {}
    previous: dict[str, dict[str, Any]] = {}
    for number, line in enumerate(lines, 1):
        event = json.loads(line)["event"]
        for path, _ in values_in(event):
            if not is_choice(event, field_of(path), previous.get(event["nid"])):
                places.setdefault(field_of(path), []).append((number, path))
        previous[event["nid"]] = event
    for field in rng.sample(sorted(places), min(count, len(places))):
        number, path = rng.choice(places[field])
        holder = event = json.loads(lines[number - 1])["event"]
        for key in path[:-1]:
            holder = holder[key]
        holder[path[-1]] = changed(holder[path[-1]], rng)
        yield number, field, json.dumps({"event": event})
