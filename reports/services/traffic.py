"""Describes the traffic of a service, segment by segment."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from ...harness.services.exchanges.pairing import read_exchanges
from ...harness.services.exchanges.redaction import redact_traffic
from ...harness.services.exchanges.transfers import Transfer, find_transfers
from ...histories.trace import Note, Trace
from ..text import truncate
from .grpc_frames import GrpcFrames
from .payloads import describe_bytes, describe_stream, with_binary_size

LABEL_MAX: Final = 24
BODY_MAX: Final = 4_000


def read_transfers(trace: Trace) -> list[Transfer]:
    """Return the described transfers, in the order in which they were first sent."""
    transfers = find_transfers(trace)
    _describe(transfers, GrpcFrames(trace))
    return transfers


def readable_trace(trace: Trace) -> Trace:
    """Return a trace for diagrams, whose messages are the transfers."""
    trace = redact_traffic(trace)
    notes = {position: [note] for position, note in enumerate(trace) if not note.is_transport}
    transfers = read_transfers(trace)
    decoded = _decode_transfers(trace, transfers)
    for number, each in enumerate(transfers):
        text = "; ".join(decoded.get(each.sent, ())) or str(each.text)
        label, time = truncate(text, LABEL_MAX), trace[each.sent].time
        notes[each.sent] = [Note(time, each.sender, "send", (number, each.receiver, label, truncate(text, BODY_MAX)))]
        if each.arrived is not None:
            notes[each.arrived] = [
                Note(trace[each.arrived].time, each.receiver, "deliver", (number, each.sender, label))
            ]
        elif each.losses:
            notes[each.sent].append(Note(time, each.sender, "drop", (number, each.receiver, each.losses[0])))
    return Trace((note for position in sorted(notes) for note in notes[position]), nodes=trace.nodes)


def _decode_transfers(trace: Trace, transfers: Sequence[Transfer]) -> dict[int, list[str]]:
    """Return the requests or replies that each transfer of a known protocol carries, by the position of its send."""
    texts: dict[int, list[str]] = defaultdict(list)
    for exchange in read_exchanges(trace, transfers, sites=()):
        senders = {transfer.sent: transfer.sender for transfer in exchange.transfers} if exchange.protocol else {}
        for position, sender in senders.items():
            messages = exchange.requests if sender == exchange.sender else exchange.replies
            texts[position] += [message.text for message in messages]
    return texts


def _describe(transfers: list[Transfer], grpc: GrpcFrames) -> None:
    accepted = {each.segment.connection for each in transfers if each.segment.kind == "synack"}
    opened_by = {each.segment.connection: each.sender for each in transfers if each.segment.kind == "syn"}
    streams: dict[tuple[str, int, int], list[Transfer]] = defaultdict(list)
    for each in transfers:
        segment = each.segment
        match segment.kind:
            case "data":
                streams[each.sender, segment.source, segment.connection].append(each)
            case "udp":
                each.text = with_binary_size(
                    f"UDP to port {segment.target}: {describe_bytes(segment.data)}", [segment.data]
                )
            case "syn":
                streams.setdefault((each.sender, segment.source, segment.connection), [])  # before the server's
                each.text = f"connect to port {segment.target}"
            case "rst" if not segment.connection:
                each.text = f"UDP port {segment.source} is closed"
            case "rst" if segment.connection not in accepted and opened_by.get(segment.connection) == each.receiver:
                each.text = "connection refused"
            case kind:
                each.text = {"synack": "connection opened", "fin": "close", "rst": "connection reset"}[kind]
    for (_, _, connection), stream in streams.items():
        segments = [each.segment.data for each in stream]
        frames = list(grpc.read(b"".join(segments), connection))
        for each, text in zip(stream, describe_stream(segments, frames), strict=True):
            each.text = text
