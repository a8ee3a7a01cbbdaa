"""Adds to the account of an application its exchanges, its lines of code and its episodes.

An *episode* is a client's call with all that it caused, or one turn of a worker's loop. A turn ends when the worker
repeats a request from the same lines.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import count
from typing import Final, TypeAlias

from msgspec.structs import replace

from ...harness.services.exchanges import postgres, resp
from ...harness.services.exchanges.causes import link_causes
from ...harness.services.exchanges.naming import name_exchanges
from ...harness.services.exchanges.pairing import LATE_NS, SQLITE, Exchange, read_exchanges
from ...harness.services.exchanges.transfers import Transfer
from ...harness.services.processes.debugging import format_time
from ...harness.services.sites import Site, read_sites
from ...histories.trace import PROPERTY, Trace
from ..text import truncate
from .citations import cite_lines, mark_tracebacks
from .entry import Entry
from .repeats import VARIABLE

TEXT_MAX: Final = 4_000
STOPS: Final = {"crash": "ends here", "pause": "is paused here", "sigterm": "is here at SIGTERM"}
ENDINGS: Final = {"given-up": "gave up", "reset": "connection lost"}

Event: TypeAlias = tuple[float, Entry]
"""An entry with the number that orders it among simultaneous ones. For traffic, that is its position in the trace."""


def _order(events: list[Event]) -> list[Event]:
    return sorted(events, key=lambda event: (event[1].time_ns, event[0]))


def complete_account(events: list[Event], trace: Trace, transfers: Sequence[Transfer]) -> list[Entry]:
    """Return the entries in order. If the service is an application, add its exchanges and stacks."""
    sites = read_sites(trace)
    exchanges = read_exchanges(trace, transfers, sites)
    if not (any(entry.step for _, entry in events) or _is_application(trace, transfers, exchanges)):
        return [entry for _, entry in _order(events)]
    link_causes(exchanges, sites)
    by_start: dict[float, Exchange] = {each.sent: each for each in exchanges}
    by_transfer: dict[float, Exchange] = {
        at: each for each in exchanges for part in each.transfers for at in (part.sent, part.arrived or part.sent)
    }
    # SIGTERM often ends a process at once, and then one entry is enough.
    distinct = {(trace[site.position].time, site.strand, site.lines): site for site in sites if site.kind in STOPS}
    struck = {entry: _find_struck(entry, exchanges, trace) for _, entry in events if entry.step}
    steps = {exchange: fault.step for fault, exchange in struck.items()}
    # The entry of a kill at a step has the lines of the thread that made the step.
    at_steps = {(fault.time_ns, each.site.strand) for fault, each in struck.items() if each and each.site}
    stops: dict[float, Site] = {site.position: site for key, site in distinct.items() if key[:2] not in at_steps}
    numbers = {each.segment.connection: None for each in transfers if each.segment.connection}
    numbering = dict(zip(numbers, count(1)))
    added: list[Event] = [(each.sent, _describe(each, trace, numbering)) for each in exchanges if each.protocol]
    for site in stops.values():
        stack = Entry(time_ns=trace[site.position].time, kind="stack", machine=site.machine, text=STOPS[site.kind])
        added.append((site.position, replace(stack, lines=site.lines)))

    # SQLite takes no time, so only its position puts a kill after its statement.
    positions = {fault: each.sent + 0.5 for fault, each in struck.items() if each and each.protocol == SQLITE}
    events = [(positions.get(entry, position), entry) for position, entry in events]

    episodes = _Episodes()
    entries = []
    for position, entry in _order([*added, *events]):
        if entry.kind == "operation":
            entries.append(episodes.add_operation(entry))
        elif entry.kind == "stack":
            entries.append(episodes.add_stack(entry, stops[position]))
        elif entry.kind == "exchange":
            step = steps.get(by_start[position], "")
            entries.append(episodes.add_exchange(replace(entry, step=step), by_start[position]))
        elif entry.step and (hit := struck[entry]) and hit.site:
            entries.append(replace(entry, lines=hit.site.lines))
        elif entry.kind in {"data", "arrival"} and (exchange := by_transfer.get(position)):
            is_decoded = bool(exchange.protocol)
            entries.append(replace(entry, is_decoded=True) if is_decoded else episodes.add_exchange(entry, exchange))
        else:
            entries.append(entry)
    return cite_lines(mark_tracebacks(entries))


def _find_struck(fault: Entry, exchanges: Sequence[Exchange], trace: Trace) -> Exchange | None:
    """Return the exchange at which a fault at a step began: the last of that name whose reply had begun to arrive."""
    arrived = [
        (each.received, each)
        for each, name in name_exchanges(exchanges)
        if each.sender == fault.machine and fault.step in name.aliases
        if each.received is not None and trace[each.received].time <= fault.time_ns
    ]
    return max(arrived, key=lambda each: each[0])[1] if arrived else None


def _is_application(trace: Trace, transfers: Sequence[Transfer], exchanges: Sequence[Exchange]) -> bool:
    """Return whether a service has properties, or Python nodes that use a database and do not replicate it."""
    protocols = {each.protocol for each in exchanges if each.site}
    if trace.of_kind(PROPERTY) or protocols & {postgres.NAME, resp.NAME}:
        return True
    return SQLITE in protocols and not any(
        each.sender in trace.nodes and each.receiver in trace.nodes for each in transfers
    )


def _describe(exchange: Exchange, trace: Trace, numbering: dict[int, int]) -> Entry:
    request = truncate("; ".join(each.text for each in exchange.requests), TEXT_MAX)
    reply = truncate("; ".join(each.text for each in exchange.replies if each.text != "QUEUED"), TEXT_MAX)
    return Entry(
        time_ns=trace[exchange.sent].time,
        kind="exchange",
        text=f"{request} -> {reply}" if reply else request,
        machine=exchange.sender,
        to=exchange.receiver,
        connection=numbering.get(exchange.connection),
        arrived_ns=None if exchange.arrived is None else trace[exchange.arrived].time,
        losses=tuple(dict.fromkeys(loss for each in exchange.transfers for loss in each.losses)),
        protocol=exchange.protocol,
        request=request,
        reply=reply,
        fate=exchange.fate,
        mishaps="; ".join(_list_mishaps(exchange, trace)),
        is_read=exchange.is_read,
        is_error=any(each.is_error for each in exchange.replies),
    )


def _list_mishaps(exchange: Exchange, trace: Trace) -> Iterator[str]:
    def describe_delay(label: str, begin: int | None, end: int | None) -> Iterator[str]:
        if begin is not None and end is not None and trace[end].time > trace[begin].time + LATE_NS:
            yield f"{label} {format_time(trace[end].time)}"

    if exchange.fate == "refused":
        yield "refused"
        return
    if exchange.arrived is None and exchange.receiver:
        yield "never arrived"
    yield from describe_delay("arrived at", exchange.sent, exchange.arrived)
    yield from describe_delay("answered at", exchange.arrived, exchange.replied)
    if exchange.fate == "late":
        yield from describe_delay("reply arrived at", exchange.replied, exchange.received)
    elif exchange.fate != "answered" and exchange.replied is not None:
        yield "reply never read"
    elif exchange.fate == "unanswered" and (exchange.arrived is not None or not exchange.receiver):
        yield "no reply"
    if exchange.fate in ENDINGS and exchange.ended is not None:
        yield f"{ENDINGS[exchange.fate]} at {format_time(trace[exchange.ended].time)}"


class _Episodes:
    """Assigns entries to episodes, in the order of the run."""

    def __init__(self) -> None:
        self._numbers = count(1)
        self._calls: dict[str, int] = {}
        self._completed: set[int] = set()
        self._of_exchange: dict[Exchange, int] = {}
        self._of_strand: dict[str, int] = {}
        self._callers: dict[int, str] = defaultdict(str)
        self._steps: dict[int, set[Hashable]] = defaultdict(set)

    def add_operation(self, entry: Entry) -> Entry:
        if entry.is_invocation:
            number = self._calls[entry.machine] = next(self._numbers)
            self._callers[number] = entry.machine
        elif not entry.is_error:
            self._completed.add(self._calls.get(entry.machine, 0))
        return replace(entry, episode=self._calls.get(entry.machine, 0))

    def add_stack(self, entry: Entry, site: Site) -> Entry:
        number = self._of_strand.get(site.strand, 0)
        is_idle = number in self._completed and all(line.is_library for line in site.lines)
        if is_idle or not number:
            number = next(self._numbers)
        return replace(entry, episode=number, caller=self._callers[number])

    def add_exchange(self, entry: Entry, exchange: Exchange) -> Entry:
        """Add an exchange, or a segment of one whose protocol is unknown."""
        site = exchange.site
        if exchange not in self._of_exchange:
            self._of_exchange[exchange] = self._find_episode(exchange, entry.request or entry.text)
        number = self._of_exchange[exchange]
        if site is None or entry.machine != site.machine:  # the cause is no more than likely
            return replace(entry, episode=number, is_setup=exchange.is_handshake)
        caller = self._callers[number]
        return replace(entry, episode=number, is_setup=exchange.is_handshake, lines=site.lines, caller=caller)

    def _find_episode(self, exchange: Exchange, request: str) -> int:
        if exchange.sender in self._calls:
            return self._calls[exchange.sender]
        site, cause = exchange.site, exchange.cause
        strand = site.strand if site else f"{exchange.sender} #{exchange.connection}"
        step = site.lines if site else (), VARIABLE.sub("0", request)
        number = self._of_strand.get(strand, 0)
        if cause in self._of_exchange:
            # Work after the response still belongs to the call, unless it is a loop that the call merely started.
            is_over = cause.replied is not None and cause.replied < exchange.sent
            if not (is_over and step in self._steps[self._of_exchange[cause]]):
                number = self._of_exchange[cause]
            elif step in self._steps[number]:
                number = 0
        elif step in self._steps[number] or (self._callers[number] and not site):
            number = 0
        number = self._of_strand[strand] = number or next(self._numbers)
        if not exchange.is_handshake:
            self._steps[number].add(step)
        return number
