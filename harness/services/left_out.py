"""Finds the nodes that need a service which the user has left out of a compose project, or on another network."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from ipaddress import IPv4Address
from typing import Final

from ...histories.trace import Note
from .localhost import LISTENED

LOOKED_UP: Final = "looked-up"
"""The fact is a service that was left out, and that a node has tried to reach."""

SEPARATED: Final = "separated"
"""The fact is a host name that a node has tried to reach, and that is on none of its networks."""

PROCEEDED: Final = "proceeded"
"""After such an attempt, the same process received data, or it was a job and succeeded."""

FIRST_ADDRESS: Final = IPv4Address("10.0.128.1")


def vacant_addresses(hosts: Iterable[str]) -> dict[str, str]:
    """Return an address without a machine for each host name of the services that were left out.

    An executable looks names up by reading /etc/hosts, so only its connection shows which one it wants.
    """
    return {host: str(FIRST_ADDRESS + index) for index, host in enumerate(sorted(hosts))}


def find_stranded(diagnostics: Sequence[Note]) -> str:
    """Return a node that has tried to reach a left-out service and has shown no sign of working without it, or ""."""
    working = {note.node for note in diagnostics if note.kind in {LISTENED, PROCEEDED}}
    return next((note.node for note in diagnostics if note.kind == LOOKED_UP and note.node not in working), "")


def describe_left_out(diagnostics: Sequence[Note]) -> str:
    """Return a message about the services that nodes have tried to reach in vain, or "" if there are none."""
    if attempts := _list_attempts(diagnostics, LOOKED_UP):
        return f"{attempts}, which `replace` left out. If that is needed, keep it or give it a stand-in"
    if attempts := _list_attempts(diagnostics, SEPARATED):
        return f"{attempts}, which is on none of its networks. If that is needed, change its `networks`"
    return ""


def _list_attempts(diagnostics: Sequence[Note], kind: str) -> str:
    attempts = {f"{note.node} tried to reach {note.facts[0]}" for note in diagnostics if note.kind == kind}
    return " and ".join(sorted(attempts))
