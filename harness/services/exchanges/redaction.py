"""Removes the credentials from the traffic in a trace. Every segment keeps its size.

Each direction of a connection is joined first, so it does not matter where a write or a segment ends. All data loses
what stands at the `secret_positions`. The less upheld can read, the more it masks besides:

- A decoded message loses its compressed parts.
- In other text, a login names itself, as in `a1 LOGIN`, `PASS` or `passcode:`. The client's line loses all that follows
  such a word, since the order of the arguments is unknown. A login that takes several steps continues in Base64.
- In other data a credential could be anywhere, so all of it is masked except its JSON objects, which many programs
  frame with a binary length.
"""

from __future__ import annotations

import re
from base64 import b64encode
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from io import BytesIO
from itertools import pairwise
from typing import Any, Final

from msgspec.structs import replace

from ....histories.masking import Masker, current_masker
from ....histories.secret_positions import CREDENTIAL_NAME
from ....histories.trace import FRAMING, Trace
from ....histories.values import Map
from . import postgres
from .messages import UNPRINTABLE
from .pairing import open_streams
from .transfers import Transfer, find_transfers

GRPC_HELLO: Final = b'["hello",0]\n'
"""The first frame of a simulated gRPC connection. Reports decode the others."""

_JSON_START: Final = re.compile(rb'\{"[^\0-\x1f]*+')
_LOGIN: Final = re.compile(
    rb"""(?imx)
    ^ [^{\n]*?  # the fields of JSON are masked one by one
    (?: (?<![\w/.-]) (?: log[io]n | auth(?:enticate)? | identify ) (?: [ ](?-i:PLAIN|LOGIN)\b )?+ | %b )
    (?: [ \t:=>] | (?=\r?\n) )
    (?P<arguments> (?: [^\r\n]*\{\d+\+?\}\r\n )* [^\r\n]* )  # a line that ends with a length continues on the next
    (?P<responses> (?: \r?\n (?:[a-z\d+/]{4})* [a-z\d+/]{2}[a-z\d+/=]{2} (?=\r?$) )* )
    """
    % CREDENTIAL_NAME
)
_LINE: Final = re.compile(rb"[^\r\n]+")
_COMMAND: Final = re.compile(rb"[A-Z]{4}|[a-z]{4}")
"""A command such as `STAT` or `ping`, which happens to be valid Base64."""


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
    for data, ends, decoder in ((requests, request_ends, request_decoder), (replies, reply_ends, reply_decoder)):
        readable = _mask_ranges(data, decoder.compressed)
        # A value at the end of a body has no delimiter, so each message is redacted alone.
        *messages, rest = (readable[start:end] for start, end in pairwise((0, *ends, len(data))))
        if not data.startswith(GRPC_HELLO):
            rest = _mask_undecoded(rest, is_client=decoder is request_decoder)
        yield b"".join(map(masker.redact_payload, (*messages, rest)))


def _mask_undecoded(data: bytes, *, is_client: bool) -> bytes:
    if UNPRINTABLE.search(data.decode(errors="replace")):
        return _keep_only_json(data)
    # A server uses the same words in prose, as in `-ERR auth failed`.
    return _mask_ranges(data, _find_logins(data)) if is_client else data


def _find_logins(text: bytes) -> Iterator[range]:
    """Yield the parts of a client's lines that may hold a credential, without their line breaks."""
    for login in _LOGIN.finditer(text):
        for line in _LINE.finditer(text, *login.span("arguments")):
            yield range(*line.span())
        for line in _LINE.finditer(text, *login.span("responses")):
            if not _COMMAND.fullmatch(line[0]):
                yield range(*line.span())


def _mask_ranges(data: bytes, ranges: Iterable[range]) -> bytes:
    masked = bytearray(data)
    for each in ranges:
        masked[each.start : each.stop] = b"*" * len(each)
    return bytes(masked)


def _keep_only_json(data: bytes) -> bytes:
    masked = bytearray(b"*" * len(data))
    for match in _JSON_START.finditer(data):
        text = match[0][: match[0].rfind(b"}") + 1]
        masked[match.start() : match.start() + len(text)] = text
    return bytes(masked)
