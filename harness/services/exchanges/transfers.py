"""Reads the traffic of a service from its trace, without acknowledgments and retransmissions."""

from __future__ import annotations

from dataclasses import dataclass, field

import msgspec

from ....histories.errors import MalformedHistory
from ....histories.trace import Trace
from ....histories.values import Value, thaw
from ..segments import Segment


@dataclass
class Transfer:
    """A segment with all its retransmissions.

    Attributes:
        sent, arrived: The positions in the trace of its first transmission, and of its first arrival if any.
        resent: The positions of its other transmissions.
        losses: Why each transmission before that arrival was lost.
        text: Its description, which a report fills in.
    """

    sender: str
    receiver: str
    segment: Segment
    sent: int
    arrived: int | None = None
    resent: list[int] = field(default_factory=list)
    losses: list[str] = field(default_factory=list)
    text: str = ""


def find_transfers(trace: Trace) -> list[Transfer]:
    """Return the transfers, in the order in which they were first sent."""
    transfers: dict[object, Transfer] = {}
    by_message: dict[Value, Transfer] = {}
    for position, note in enumerate(trace):
        match note.kind, note.facts:
            case "send", (number, str(to), _, body) if (segment := _decode(body, position)).kind != "ack":
                key = note.node, segment.source, segment.connection, segment.kind, segment.sequence
                new = Transfer(note.node, to, segment, position)
                by_message[number] = transfers.setdefault(key if segment.connection else number, new)
                if by_message[number] is not new:
                    by_message[number].resent.append(position)
            case "deliver", (number, *_) if number in by_message and by_message[number].arrived is None:
                by_message[number].arrived = position
            case "drop", (number, to, why) if number in by_message and by_message[number].arrived is None:
                by_message[number].losses.append(f"{to} is down" if why == "its receiver is dead" else str(why))
    return list(transfers.values())


def _decode(body: Value, position: int) -> Segment:
    try:
        return msgspec.convert(thaw(body), Segment)
    except msgspec.ValidationError as error:
        raise MalformedHistory(
            f"line {position + 2} of the trace is not a segment: {error}", hint="Replay the run to record it again"
        ) from error
