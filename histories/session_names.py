"""The names of the sessions of a simulated client, which begins a new one each time it loses its memory.

The first session of client 3 is the number 3, and the later ones are "3.2", "3.3", and so on.
"""

from __future__ import annotations

import re
from typing import Final

from .event import Process

_LATER_SESSION: Final = re.compile(r"([0-9]{1,9})\.[0-9]+")


def name_session(client: int, number: int) -> Process:
    """Return the name of a client's session. `number` counts its sessions from 1."""
    return client if number == 1 else f"{client}.{number}"


def client_of_session(session: Process) -> Process:
    """Return the number of the client that a session belongs to. Any other name is returned unchanged."""
    match = _LATER_SESSION.fullmatch(session) if isinstance(session, str) else None
    return int(match[1]) if match else session
