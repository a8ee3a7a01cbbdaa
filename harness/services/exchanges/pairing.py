"""Joins each request in a full trace with its reply, its fate and its site."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Final, Literal, TypeAlias

from ....histories.trace import RESET, Trace
from ..sites import Site
from . import http, postgres, resp, sql
from .messages import Message, Stream
from .transfers import Transfer

SQLITE: Final = "sqlite"

LATE_NS: Final = 50_000_000
"""Data that takes longer than this to arrive is late."""

Fate: TypeAlias = Literal["answered", "late", "never-read", "given-up", "reset", "refused", "unanswered"]


@dataclass(eq=False)
class Exchange:
    """A request with its reply. A pipeline is one exchange, and so is a failed attempt to connect.

    Attributes:
        receiver, connection: "" and 0 for a statement of SQLite.
        protocol: The name of its decoder, or "" if it could not be decoded, in which case it has no texts either.
        sent, arrived: The positions in the trace at which the end of the request was sent, and arrived.
        replied, received: Those at which the reply was sent, and arrived: its first late or lost part, or else its start.
        ended: That at which its connection ended, if the reply was not read by then.
        transfers: The segments of both directions.
        site: Where a Python node sent it.
        cause: The request that the sender was serving, once `causes.link_causes` has run.
    """

    sender: str
    receiver: str
    connection: int
    protocol: str
    sent: int
    requests: list[Message] = field(default_factory=list)
    replies: list[Message] = field(default_factory=list)
    arrived: int | None = None
    replied: int | None = None
    received: int | None = None
    ended: int | None = None
    fate: Fate = "unanswered"
    transfers: list[Transfer] = field(default_factory=list)
    site: Site | None = None
    cause: Exchange | None = None

    @property
    def is_handshake(self) -> bool:
        """Whether it only prepares the connection, by the protocol or because a library sent it while connecting."""
        if self.site and self.site.kind == "handshake":
            return True
        return all(each.is_handshake for each in self.requests)

    @property
    def is_read(self) -> bool:
        return all(each.is_read for each in self.requests)


def open_streams(opening: bytes) -> tuple[str, Stream, Stream]:
    """Return the only protocol that a client's first byte allows, and the streams of its requests and replies."""
    if opening.startswith(b"*"):
        return resp.NAME, *resp.open_streams()
    if opening.startswith(b"\0"):
        return postgres.NAME, *postgres.open_streams()
    return http.NAME, *http.open_streams()


def read_exchanges(trace: Trace, transfers: Iterable[Transfer], sites: Sequence[Site]) -> list[Exchange]:
    """Return the exchanges of a run in the order in which they were sent."""
    connections: dict[int, list[Transfer]] = defaultdict(list)
    for transfer in transfers:
        connections[transfer.segment.connection].append(transfer)
    sites_by_end: dict[tuple[str, int], list[Site]] = defaultdict(list)
    for site in sites:
        sites_by_end[site.machine, site.connection].append(site)
    # The events that end a connection without a segment: a crash by its machine, and a reset by its connection.
    breaks: dict[object, list[int]] = defaultdict(list)
    for position, note in enumerate(trace):
        if note.kind in {"crash", RESET} and note.facts:
            breaks[note.facts[-1] if note.kind == RESET else note.node].append(position)

    exchanges = list(_read_statements(sites))
    for number, (opening, *others) in connections.items():
        if opening.segment.kind == "syn":
            client = opening.sender
            ends = [*breaks[number], *(at for at in breaks[client] if at > opening.sent)]
            exchanges += _Connection(trace, opening, others, sites_by_end[client, number], ends).read()
    return sorted(exchanges, key=lambda each: each.sent)


def _read_statements(sites: Iterable[Site]) -> Iterator[Exchange]:
    running: dict[str, Exchange] = {}
    finished: dict[str, Exchange] = {}
    for site in sites:
        if site.kind == "statement":
            request = Message(0, site.text, is_read=sql.is_read(site.text))
            running[site.strand] = Exchange(site.machine, "", 0, SQLITE, site.position, [request], site=site)
            yield running[site.strand]
        elif site.kind in {"result", "error"} and (exchange := running.pop(site.strand, None)):
            exchange.replies.append(Message(0, site.text, is_error=site.kind == "error"))
            exchange.arrived, exchange.replied, exchange.received = exchange.sent, site.position, site.position
            exchange.fate = "answered"
            finished[site.strand] = exchange
        elif site.kind == "rows" and (exchange := finished.pop(site.strand, None)):
            exchange.replies = [Message(0, site.text)]


def _locate_messages(decoder: Stream, stream: list[Transfer]) -> Iterator[tuple[Message, list[Transfer]]]:
    """Yield each message of one direction with the segments that carry it."""
    ends = list(accumulate(len(each.segment.data) for each in stream))
    start = 0
    for message in decoder.feed(b"".join(each.segment.data for each in stream)):
        yield message, stream[bisect_right(ends, start) : bisect_left(ends, message.end) + 1]
        start = message.end


class _Connection:
    """A TCP connection, with the sites of the machine that opened it and the positions at which it may have broken."""

    def __init__(
        self, trace: Trace, opening: Transfer, transfers: list[Transfer], sites: list[Site], breaks: list[int]
    ) -> None:
        self._trace, self._opening = trace, opening
        self._sent = [each for each in transfers if each.sender == opening.sender]
        self._received = [each for each in transfers if each.sender != opening.sender]
        self._writes = [site for site in sites if site.kind != "read"]
        self._last_read = max((site.position for site in sites if site.kind == "read"), default=-1)

        # A killed process closes its connections at the time of the crash, which is then the cause.
        break_times = {trace[at].time for at in breaks}
        ends: list[tuple[int, Fate]] = [(at, "reset" if trace[at].kind == RESET else "unanswered") for at in breaks]
        for each in transfers:
            if each.segment.kind not in {"fin", "rst"}:
                continue
            if each.sender != opening.sender and each.arrived is not None:
                if (arrived := self._find_arrival_in_order(each)) is not None:
                    ends.append((arrived, "reset"))
            elif each.sender == opening.sender and trace[each.sent].time not in break_times:
                ends.append((each.sent, "given-up"))
        self._end = min(ends, default=None)

    def _find_arrival_in_order(self, end: Transfer) -> int | None:
        """Return when the peer's close takes effect, if ever. It may overtake data, but then waits for that."""
        earlier = [each for each in self._received if each.segment.kind == "data" and end.segment.kind == "fin"]
        arrivals = [each.arrived for each in (*earlier, end)]
        return None if None in arrivals else max(filter(None, arrivals))

    def read(self) -> list[Exchange]:
        requests = [each for each in self._sent if each.segment.kind == "data"]
        replies = [each for each in self._received if each.segment.kind == "data"]
        protocol, sent, received = open_streams(requests[0].segment.data if requests else b"")
        exchanges = self._pair(protocol, _locate_messages(sent, requests), _locate_messages(received, replies))
        if sent.is_lost or received.is_lost or not sent.offset:  # the protocol is unknown, or has become so
            exchanges = [each for each in exchanges if len(each.replies) == len(each.requests)]
            decoded_until = exchanges[-1].sent if exchanges else -1
            exchanges += self._take_turns([each for each in requests if each.sent > decoded_until], replies)
        for exchange in exchanges:
            self._decide_fate(exchange)
        return exchanges or list(self._describe_failed_attempt())

    def _begin(self, protocol: str, last: Transfer) -> Exchange:
        index = bisect_left(self._writes, last.sent, key=lambda site: site.position)
        site = self._writes[index - 1] if index else None
        number = last.segment.connection
        return Exchange(last.sender, last.receiver, number, protocol, last.sent, arrived=last.arrived, site=site)

    def _pair(
        self,
        protocol: str,
        requests: Iterable[tuple[Message, list[Transfer]]],
        replies: Iterable[tuple[Message, list[Transfer]]],
    ) -> list[Exchange]:
        exchanges: list[Exchange] = []
        waiting: deque[Exchange] = deque()
        for message, transfers in requests:
            if not exchanges or exchanges[-1].sent != transfers[-1].sent:
                exchanges.append(self._begin(protocol, transfers[-1]))
            exchanges[-1].requests.append(message)
            exchanges[-1].transfers += transfers
            waiting.append(exchanges[-1])
        for message, transfers in replies:
            if message.is_pushed or not waiting or waiting[0].transfers[0].sent > transfers[-1].sent:
                continue
            exchange = waiting.popleft()
            if not exchange.replies:
                # A server may answer the start of a request, as PostgreSQL does when it prepares a statement.
                parts = [each for each in transfers if each.sent > exchange.sent] or transfers[-1:]
                deciding = next(filter(self._is_held_up, parts), parts[0])
                exchange.replied, exchange.received = deciding.sent, deciding.arrived
            exchange.replies.append(message)
            exchange.transfers += transfers
        return exchanges

    def _is_held_up(self, transfer: Transfer) -> bool:
        if transfer.arrived is None:
            return True
        return self._trace[transfer.arrived].time - self._trace[transfer.sent].time > LATE_NS

    def _take_turns(self, requests: list[Transfer], replies: list[Transfer]) -> list[Exchange]:
        """Take each write of an unknown protocol as a request, and what follows it as its reply."""
        exchanges: list[Exchange] = []
        for transfer in sorted([*requests, *replies], key=lambda each: each.sent):
            if transfer.sender == self._opening.sender:
                exchanges.append(self._begin("", transfer))
                exchanges[-1].requests.append(Message(0, ""))
            elif not exchanges:
                continue
            elif exchanges[-1].replied is None:
                exchanges[-1].replied, exchanges[-1].received = transfer.sent, transfer.arrived
            exchanges[-1].transfers.append(transfer)
        return exchanges

    def _describe_failed_attempt(self) -> Iterator[Exchange]:
        opened = next((each.arrived for each in self._received if each.segment.kind == "synack"), None)
        if opened is None or (self._end and self._end[0] < opened):
            exchange = self._begin("tcp", self._opening)
            exchange.requests.append(Message(0, "connect"))
            if self._end:
                exchange.ended, fate = self._end
                exchange.fate = "refused" if fate == "reset" else fate
            yield exchange

    def _decide_fate(self, exchange: Exchange) -> None:
        arrived, replied, received = exchange.arrived, exchange.replied, exchange.received
        if replied is not None and received is not None and self._has_read(received):
            times = [self._trace[at].time for at in (exchange.sent, arrived or exchange.sent, replied, received)]
            exchange.fate = "late" if max(times[1] - times[0], times[3] - times[2]) > LATE_NS else "answered"
            return
        if self._end:
            exchange.ended, exchange.fate = self._end
        if replied is not None and exchange.fate == "unanswered":
            exchange.fate = "never-read"

    def _has_read(self, received: int) -> bool:
        """Return whether data that arrived at a position was read. Without sites, assume so if it came in time."""
        if self._writes:
            return received < self._last_read
        return self._end is None or received <= self._end[0]
