"""Finds machines that look for another node on their own localhost, as programs written for one computer do."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Container, Sequence
from typing import Final

from ...histories.trace import Note

LISTENED: Final = "listened"
"""The facts are the protocol and a port on which a machine began to listen, on any of its addresses."""

MISDIALED: Final = "misdialed"
"""The facts are the protocol, port and host of traffic that a machine sent to itself, where nothing listened."""


def has_dialed_in_vain(diagnostics: Sequence[Note], nodes: Container[str]) -> bool:
    """Return whether a node dialed a port of its own on which it never listened."""
    opened = {(note.node, note.facts) for note in diagnostics if note.kind == LISTENED}
    dialed = {(note.node, note.facts[:2]) for note in diagnostics if note.kind == MISDIALED and note.node in nodes}
    return not dialed <= opened


def describe_misdialed(diagnostics: Sequence[Note], nodes: Container[str], *, with_clients: bool = False) -> str:
    """Return the declaration that would let the machines reach each other, with the reason, or "" if none is needed."""
    listeners: dict[object, set[str]] = defaultdict(set)
    for note in diagnostics:
        if note.kind == LISTENED and note.node in nodes:
            listeners[note.facts].add(note.node)
    owners: dict[str, str] = {}
    example = ""
    for note in diagnostics:
        if note.kind != MISDIALED or not (with_clients or note.node in nodes):
            continue
        protocol, port, host = note.facts
        peers = listeners[protocol, port]
        if peers and note.node not in peers:
            address = f"{host}:{port}"
            owners[address] = " or ".join(sorted(peers))
            example = example or f"{note.node} dials {address} by {protocol}, where only {owners[address]} listens"
    if not owners:
        return ""
    declaration = json.dumps(owners, sort_keys=True)
    return f"{example}, but each machine has its own localhost. Add this to the service: addresses={declaration}"
