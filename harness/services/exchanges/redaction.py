"""Removes the credentials from the traffic in a trace. Every segment keeps its size.

Each direction of a connection is joined first, so it does not matter where a write or a segment ends. Decoded messages
and plain text then lose what stands at the `secret_positions`. In other data a credential could be anywhere, so all of
it is masked except its JSON objects, which many programs frame with a binary length.
"""

from __future__ import annotations

import re
from base64 import b64encode
from collections import defaultdict
from collections.abc import Iterator, Sequence
from io import BytesIO
from itertools import pairwise
from typing import Any, Final

from msgspec.structs import replace

from ....histories.masking import Masker, current_masker
from ....histories.trace import FRAMING, Trace
from ....histories.values import Map
from . import postgres
from .messages import UNPRINTABLE
from .pairing import open_streams
from .transfers import Transfer, find_transfers

GRPC_HELLO: Final = b'["hello",0]\n'
"""The first frame of a simulated gRPC connection. Reports decode the others."""

_JSON_START: Final = re.compile(rb'\{"[^\0-\x1f]*+')


def redact_traffic(trace: Trace) -> Trace:
    """Return a service's trace without the credentials in its segments, and in the excerpts of those."""
    connections: dict[object, list[Transfer]] = defaultdict(list)
    for transfer in find_transfers(trace):
        connections[transfer.segment.connection or ("datagram", transfer.sent)].append(transfer)

    masker = current_masker()
    notes: list[Any] = list(trace)
    streams: dict[tuple[object, object], bytes] = {}
    for number, transfers in connections.items():
        client = transfers[0].sender
        sent = [each for each in transfers if each.sender == client and each.segment.data]
        received = [each for each in transfers if each.sender != client and each.segment.data]
        for direction, stream in zip((sent, received), _redact_connection(masker, sent, received), strict=True):
            reader = BytesIO(stream)
            for transfer in direction:
                streams[transfer.sender, number] = stream
                data = b64encode(reader.read(len(transfer.segment.data))).decode()
                for position in (transfer.sent, *transfer.resent):
                    *facts, body = notes[position].facts
                    notes[position] = replace(notes[position], facts=(*facts, Map({**body, "data": data})))

    for position, note in enumerate(trace):
        match note.facts if note.kind == FRAMING else ():
            case (how, sender, number, first, second, str(excerpt), int(offset)):
                excerpt = streams.get((sender, number), b"")[offset - len(excerpt) // 2 : offset].hex()
                notes[position] = replace(note, facts=(how, sender, number, first, second, excerpt, offset))
    return Trace(notes, nodes=trace.nodes)


def _redact_connection(masker: Masker, *directions: Sequence[Transfer]) -> Iterator[bytes]:
    """Yield all that the client has sent, and then all that the server has."""
    requests, replies = (b"".join(each.segment.data for each in direction) for direction in directions)
    protocol, request_decoder, reply_decoder = open_streams(requests)
    request_ends = [message.end for message in request_decoder.feed(requests)]
    # Only a request proves the protocol. Almost any bytes can be read as a reply of PostgreSQL.
    reply_ends = [message.end for message in reply_decoder.feed(replies)] if request_ends else []
    if protocol == postgres.NAME and request_ends:
        requests = postgres.mask_passwords(requests, request_ends[0])
    for data, ends in ((requests, request_ends), (replies, reply_ends)):
        # A value at the end of a body has no delimiter, so each message is redacted alone.
        *messages, rest = (data[start:end] for start, end in pairwise((0, *ends, len(data))))
        if not data.startswith(GRPC_HELLO) and UNPRINTABLE.search(rest.decode(errors="replace")):
            rest = _keep_only_json(rest)
        yield b"".join(map(masker.redact_payload, (*messages, rest)))


def _keep_only_json(data: bytes) -> bytes:
    masked = bytearray(b"*" * len(data))
    for match in _JSON_START.finditer(data):
        text = match[0][: match[0].rfind(b"}") + 1]
        masked[match.start() : match.start() + len(text)] = text
    return bytes(masked)
