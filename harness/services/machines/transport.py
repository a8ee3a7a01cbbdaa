"""TCP and UDP between machines, on links that lose, duplicate and reorder messages.

This runs in the simulator's process, so acknowledgements and retransmissions need no exchange with a machine. The
sockets and their buffers are in `runtime.network`. In effects and events, empty data stands for the end of a stream.

Segments are numbered instead of bytes, and the handshake has number 0. There is no window: a receiver whose buffer is
full keeps further segments without acknowledging them, so they fill the sender's buffer.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection
from errno import ECONNREFUSED, ECONNRESET, ETIMEDOUT
from functools import lru_cache, partial
from typing import Any, Final, Literal, NamedTuple, Protocol

from ....histories.trace import FRAMING, RESET
from ....impl.node import MS, SECOND
from ...randomness import stream
from ..channel import Entry
from ..diagnostics import ABANDONED, CONNECTED
from ..exchanges.following import Follower
from ..exchanges.naming import StepName
from ..localhost import LISTENED, MISDIALED
from ..segments import Segment, SegmentKind

RETRANSMIT_MIN_NS: Final = 200 * MS
RETRANSMIT_MAX_NS: Final = SECOND
"""Linux backs off to 120 s, which would keep a connection silent for long after a heal."""

CONNECT_TIMEOUT_NS: Final = 127 * SECOND
SEND_TIMEOUT_NS: Final = 924 * SECOND
SEGMENT_MAX_BYTES: Final = 1 << 16
CREDIT_MIN_BYTES: Final = 2048
"""A machine is told of acknowledged bytes once there are this many. Every send buffer is larger."""

SPLIT_RATES: Final = (0.0, 0.0, 0.3, 1.0)
TRACED_END_BYTES: Final = 7
SPLIT_DELAY_NS: Final = MS // 2
COALESCE_DELAYS_NS: Final = (0, 0, 3 * MS)


@lru_cache(maxsize=1)
def _draw_framing(seed: int) -> tuple[float, int]:
    """Return the share of segments that a run delivers in two parts, and how long it waits to join segments."""
    rng = stream(seed, "framing")
    return rng.choice(SPLIT_RATES), rng.choice(COALESCE_DELAYS_NS)


def splits_writes(seed: int) -> bool:
    """Return whether a run with this seed may deliver one write in two parts."""
    return _draw_framing(seed)[0] > 0


@lru_cache(maxsize=1024)
def _draw_cut(seed: int, size: int) -> int:
    """Return where to split data of this size, or 0. Other traffic has no influence, so shrinking keeps the cut."""
    rng = stream(seed, "cut", str(size))
    return rng.randrange(1, size) if size > 1 and rng.random() < _draw_framing(seed)[0] else 0


class Owner(Protocol):
    """The node or client that a transport belongs to."""

    name: str
    out: Any

    def deliver(self, *events: Entry) -> None: ...

    def diagnose(self, kind: str, *facts: Any) -> None: ...

    def transport_of(self, machine: str) -> Transport: ...

    def exists(self, machine: str) -> bool: ...

    def on_written(self, peer: str) -> None: ...


class Keepalive(NamedTuple):
    """The keepalive options of a socket."""

    idle_s: int
    interval_s: int
    probes: int


class Transport:
    """The connections of one machine.

    Attributes:
        listeners: For each listening port, whether its backlog has space.
        timers: The function for each timer that is set.
        effects: The function for each of the machine's network effects.
        on_step: Receives each step of a connection that the machine opens. If it is None, nothing is decoded.
        on_received: Receives the peer whenever new data reaches a socket of the program.
    """

    def __init__(self, owner: Owner) -> None:
        self.owner = owner
        self.listeners: dict[int, bool] = {}
        self.timers: dict[str, Callable[[], None]] = {}
        self._connections: dict[int, Connection] = {}  # closed ones stay, so that a late duplicate cannot reopen them
        self._unclosed: list[Connection] = []  # it may still have some that were closed after the last `_connect`
        self._open_max = 0
        self.on_step: Callable[[StepName, Connection], None] | None = None
        self.on_received: Callable[[str], None] = lambda _: None
        self.effects: dict[str, Callable[..., object]] = {
            "listen": self.listeners.__setitem__,
            "unlisten": self.listeners.pop,
            "listened": partial(owner.diagnose, LISTENED),
            "misdialed": partial(owner.diagnose, MISDIALED),
            "close_all": self.close_all,
            "connect": self._connect,
            "tcp": self._call,
            "udp": self._send_datagram,
            "udp_received": lambda peer: self.on_received(peer),  # noqa: PLW0108  # a client replaces it
            "udp_refused": lambda peer, source, target: owner.out.send(peer, Segment("rst", source, target)),
        }

    def send(self, peer: str, segment: Segment) -> None:
        if self.owner.exists(peer):
            self.owner.out.send(peer, segment)

    def on_segment(self, sender: str, segment: Segment) -> None:
        kind, port, number = segment.kind, segment.target, segment.connection
        connection = self._connections.get(number)
        if connection is not None and connection.state != "reset":
            connection.on_segment(segment)
        elif kind == "udp":
            self.owner.deliver(("udp", sender, segment.source, port, segment.data, segment.group))
        elif not number:
            self.owner.deliver(("udp_refused", sender, segment.source, port))
        elif kind == "syn" and connection is None and port in self.listeners:
            if self.listeners[port]:
                self._add(sender, Segment("synack", port, segment.source, number))
        elif kind != "rst":
            self.owner.out.send(sender, Segment("rst", port, segment.source, number))

    def on_timer(self, name: str) -> None:
        if function := self.timers.pop(name, None):
            function()

    def drop_all(self) -> None:
        """Forget all sockets without telling their peers, because the process has ended."""
        self.listeners.clear()
        for connection in self._connections.values():
            connection.drop()

    def close_all(self) -> None:
        """Close all sockets, as the kernel does when a process ends on a machine that stays up."""
        self.listeners.clear()
        for connection in self._connections.values():
            if connection.state == "open":
                connection.write(b"")
                connection.close()
            elif connection.state != "closed":
                connection.drop()

    def abandon_to(self, heir: Transport, aborted: Collection[int]) -> None:
        """Move all connections to a transport that outlives the process. Reset those in `aborted`, and close the rest."""
        for number, connection in self._connections.items():
            connection.abandon_to(heir, is_aborted=number in aborted)
        heir._connections.update(self._connections)
        self._connections.clear()
        self._unclosed.clear()

    def has_connection(self, number: int) -> bool:
        return number in self._connections

    def break_connection(self, number: int) -> None:
        """Reset this end of a connection, if it still exists."""
        if (connection := self._connections.get(number)) and connection.state != "reset":
            connection.fail_soon(ECONNRESET)

    def _add(self, peer: str, first: Segment) -> None:
        connection = Connection(self, peer, first)
        self._connections[first.connection] = connection
        self._unclosed.append(connection)

    def _connect(self, number: int, peer: str, source: int, target: int) -> None:
        self._add(peer, Segment("syn", source, target, number))
        self._unclosed = [each for each in self._unclosed if each.state not in {"closed", "reset"}]
        count = sum(each.state != "accepting" for each in self._unclosed)
        if count > self._open_max:
            self._open_max = count
            self.owner.diagnose(CONNECTED, count)

    def _call(self, number: int, method: str, *arguments: Any) -> None:
        if (connection := self._connections[number]).state != "reset":
            getattr(connection, method)(*arguments)

    def _send_datagram(self, peer: str, source: int, target: int, data: bytes, group: str) -> None:
        self.send(peer, Segment("udp", source, target, data=data, group=group))
        self.owner.on_written(peer)


class Connection:
    """One end of a TCP connection, which starts by sending the segment `first`.

    Attributes:
        state: `closed` means that the program has closed the socket. What it wrote is still being sent.
    """

    def __init__(self, transport: Transport, peer: str, first: Segment) -> None:
        self.state: Literal["connecting", "accepting", "open", "closed", "reset"]
        self.state = "connecting" if first.kind == "syn" else "accepting"
        self._transport, self._owner, self._peer = transport, transport.owner, peer
        self._source, self._target, self._number = first.source, first.target, first.connection
        self._timers = self._send_timer, self._read_timer, self._probe_timer = [
            f"{purpose} {self._source}>{peer}:{self._target} #{self._number}"
            for purpose in ("retransmit", "read", "keepalive")
        ]
        self._seed: int = self._owner.out.kernel.plan.seed
        self._split_rate, self._coalesce_ns = _draw_framing(self._seed)

        self._unacknowledged = deque([first])
        self._sent = self._credit = self._silence_ns = self._user_timeout_ns = self._probes = 0
        self._backoff_ns = RETRANSMIT_MAX_NS
        self._keepalive: Keepalive | None = None

        self._received = 0
        self._received_bytes = 0
        self._early: dict[int, bytes] = {}
        self._inbox: deque[bytes] = deque()
        self._is_paused = self._is_split = False
        self._is_held = False
        self._follower = Follower() if transport.on_step and first.kind == "syn" else None

        self._set_timer(self._send_timer, self._backoff_ns, self._retransmit)
        self._transport.send(peer, first)

    # --- effects of the machine

    def write(self, data: bytes) -> None:
        if not self._unacknowledged:
            self._set_timer(self._send_timer, self._backoff_ns, self._retransmit)
        for start in range(0, len(data) or 1, SEGMENT_MAX_BYTES):
            self._sent += 1
            part = data[start : start + SEGMENT_MAX_BYTES]
            self._unacknowledged.append(self._send("data" if part else "fin", self._sent, part))
        if data and self._follower:
            self._follower.on_written(data)
        if data:
            self._owner.on_written(self._peer)

    def close(self) -> None:
        self.state, self._keepalive = "closed", None
        self.resume()

    def reset(self) -> None:
        self._send("rst")
        self.drop()

    def pause(self) -> None:
        self._is_paused = True

    def resume(self) -> None:
        self._is_paused = False
        if self._received + 1 in self._early:
            self._acknowledge()
            self._set_timer(self._read_timer, 0, self._deliver)

    def configure(self, keepalive: tuple[int, int, int] | None, user_timeout_ms: int) -> None:
        self._keepalive, self._user_timeout_ns = Keepalive(*keepalive) if keepalive else None, user_timeout_ms * MS
        self._restart_keepalive()

    # --- receiving

    def on_segment(self, segment: Segment) -> None:
        kind = segment.kind
        if kind == "rst":
            self._fail(ECONNREFUSED if self.state == "connecting" else ECONNRESET)
            return
        if kind == "syn" or (self.state == "accepting" and not self._accept()):
            return
        self._silence_ns = 0
        self._restart_keepalive()
        if kind == "ack" and not segment.is_probe:
            self._on_ack(segment.sequence)
            return
        if segment.sequence > self._received:
            self._early[segment.sequence] = segment.data
        self._acknowledge()
        if self.state == "connecting":
            self.state = "open"
            self._on_ack(0)
            self._notify("on_connected")
        if self._inbox and self._read_timer not in self._transport.timers:
            if self._coalesce_ns:
                self._set_timer(self._read_timer, self._coalesce_ns, self._deliver)
            else:
                self._deliver()

    def _accept(self) -> bool:
        """Complete the handshake if the backlog has space. Return whether the connection is usable."""
        if self._source not in self._transport.listeners:
            self.reset()
        elif self._transport.listeners[self._source]:
            self.state = "open"
            self._on_ack(0)
            self._owner.deliver(("accept", self._number, self._peer, self._target, self._source))
        return self.state in {"open", "closed"}

    def _acknowledge(self) -> None:
        while not self._is_paused and self._received + 1 in self._early:
            self._received += 1
            data = self._early.pop(self._received)
            self._received_bytes += len(data)
            if self._coalesce_ns and self._inbox and data:
                self._trace_framing("joined", self._inbox[-1] + data, len(self._inbox[-1]), ())
                self._inbox[-1] += data
            else:
                self._inbox.append(data)
            if data and self.state != "closed":
                self._transport.on_received(self._peer)
            if self._follower and data:
                self._report_steps(self._follower, data)
        self._send("ack", self._received)

    def _report_steps(self, follower: Follower, data: bytes) -> None:
        if self._owner.out.kernel.is_healed:
            self._follower = None
            return
        for step in follower.on_received(data):
            if self._transport.on_step and self.state == "open":
                self._transport.on_step(step, self)

    def hold_reply(self, is_lost: bool) -> Callable[[], None]:  # noqa: FBT001  # see `NodeIncarnation.hold_reply`
        """Keep all that arrives from the program until the returned function is called. Then deliver it, or lose it."""
        self._is_held = True
        held_ns = self._owner.out.kernel.now

        def release() -> None:
            self._is_held = is_lost
            if self.state != "open" and not is_lost:
                self._owner.diagnose(ABANDONED, held_ns)
            if self.state != "reset":
                self._set_timer(self._read_timer, 0, self._lose_inbox if is_lost else self._deliver)

        return release

    def _lose_inbox(self) -> None:
        """Reset both ends. The peer has acted on the request, but the program cannot know that."""
        if (kernel := self._owner.out.kernel).full:
            kernel.transport(self._owner.name, RESET, self._peer, self._number)
        self._inbox.clear()
        self._send("rst")
        self._fail(ECONNRESET)

    def _deliver(self) -> None:
        """Pass the inbox to the machine. After a split, the program has time to act on the first part."""
        inbox = self._inbox
        while inbox and self.state == "open" and not self._is_held:
            data = inbox.popleft()
            cut = _draw_cut(self._seed, len(data)) if self._split_rate and not self._is_split else 0
            self._is_split = cut > 0
            if cut and self._owner.out.kernel.plan.whole_writes:
                inbox.appendleft(data)
                self._set_timer(self._read_timer, SPLIT_DELAY_NS, self._deliver)
                return
            if cut:
                self._trace_framing("split", data, cut, inbox)
                inbox.appendleft(data[cut:])
                self._set_timer(self._read_timer, SPLIT_DELAY_NS, self._deliver)
                self._notify("on_data", data[:cut])
                return
            self._notify("on_data", data)
        if self.state == "closed" and any(inbox):
            self.reset()

    def _trace_framing(self, how: str, data: bytes, cut: int, later: Collection[bytes]) -> None:
        """Note a cut in `data`, after which `later` has arrived. `redact_traffic` finds the excerpt by its offset."""
        if (kernel := self._owner.out.kernel).full:
            rest = len(data) - cut
            end = data[:cut][-TRACED_END_BYTES:].hex()
            offset = self._received_bytes - sum(map(len, later)) - rest
            kernel.transport(self._owner.name, FRAMING, how, self._peer, self._number, cut, rest, end, offset)

    # --- sending

    def _send(self, kind: SegmentKind, sequence: int = 0, data: bytes = b"", *, is_probe: bool = False) -> Segment:
        segment = Segment(kind, self._source, self._target, self._number, sequence, data, is_probe)
        self._transport.send(self._peer, segment)
        return segment

    def _on_ack(self, sequence: int) -> None:
        waiting = self._unacknowledged
        if not waiting or waiting[0].sequence > sequence:
            return
        while waiting and waiting[0].sequence <= sequence:
            self._credit += len(waiting.popleft().data)
        if self._backoff_ns > RETRANSMIT_MIN_NS:  # the link works again, and the rest was probably lost too
            self._backoff_ns = RETRANSMIT_MIN_NS
            for segment in waiting:
                self._transport.send(self._peer, segment)
        if waiting:
            self._set_timer(self._send_timer, self._backoff_ns, self._retransmit)
        else:
            self._owner.out.cancel_timer(self._send_timer)
        if self._credit >= CREDIT_MIN_BYTES:
            credit, self._credit = self._credit, 0
            self._notify("on_sent", credit)

    def _retransmit(self) -> None:
        first, kernel = self._unacknowledged[0], self._owner.out.kernel
        if first.kind == "data" and kernel.settings.get("resets") and not kernel.is_healed:
            kernel.fire("reset")
            if kernel.full:
                kernel.transport(self._owner.name, RESET, self._peer, self._number)
            self._owner.transport_of(self._peer).break_connection(self._number)
            self._fail(ECONNRESET)
            return
        self._silence_ns += self._backoff_ns
        if self._silence_ns >= (self._user_timeout_ns or (SEND_TIMEOUT_NS if first.sequence else CONNECT_TIMEOUT_NS)):
            self._fail(ETIMEDOUT)
            return
        self._backoff_ns = min(2 * self._backoff_ns, RETRANSMIT_MAX_NS)
        self._set_timer(self._send_timer, self._backoff_ns, self._retransmit)
        self._transport.send(self._peer, first)

    def _restart_keepalive(self) -> None:
        if self._keepalive:
            self._probes = 0
            self._set_timer(self._probe_timer, self._keepalive.idle_s * SECOND, self._probe)

    def _probe(self) -> None:
        if not self._keepalive or self._unacknowledged:
            return
        if self._probes >= self._keepalive.probes:
            self._send("rst")
            self._fail(ETIMEDOUT)
        else:
            self._probes += 1
            self._set_timer(self._probe_timer, self._keepalive.interval_s * SECOND, self._probe)
            self._send("ack", is_probe=True)

    # --- both directions

    def drop(self) -> None:
        self.state = "reset"
        for name in self._timers:
            self._transport.timers.pop(name, None)

    def abandon_to(self, heir: Transport, *, is_aborted: bool) -> None:
        self._transport = heir
        self._owner = heir.owner
        if self.state not in {"open", "closed"}:
            self.drop()
            return
        if is_aborted or any(self._inbox):
            self.reset()
            return
        if self._unacknowledged:  # its timer has ended with the process
            self._set_timer(self._send_timer, self._backoff_ns, self._retransmit)
        if self.state == "open":
            self.write(b"")
            self.close()

    def fail_soon(self, code: int) -> None:
        """Fail in an event of this machine, which a pause can hold back."""
        self._keepalive = None
        self._set_timer(self._probe_timer, 0, lambda: self._fail(code))

    def _fail(self, code: int) -> None:
        has_socket = self.state in {"connecting", "open"}
        self.drop()
        if has_socket:
            arrived = [("tcp", self._number, "on_data", data) for data in self._inbox]
            self._owner.deliver(*arrived, ("tcp", self._number, "on_error", code))

    def _notify(self, method: str, *arguments: Any) -> None:
        if self.state == "open":
            self._owner.deliver(("tcp", self._number, method, *arguments))

    def _set_timer(self, name: str, delay_ns: int, function: Callable[[], None]) -> None:
        self._transport.timers[name] = function
        self._owner.out.set_timer(name, delay_ns)
