"""The steps and lanes of a diagram.

A *step* is a position in the merged order of history events and trace notes. A *lane* is a horizontal row of the
diagram. Each client, across its incarnations, and each node has one lane.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from heapq import heappop, heappush

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES, NO_TIME
from ...histories.columnar.real_time import real_time_positions
from ...histories.event import Kind
from ...histories.history import History
from ...histories.recorder import SUCCESSOR
from ...histories.session_names import client_of_session
from ...histories.trace import Note, Trace

LANES_MAX = 30
"""Maximum number of processes that get a lane each. Beyond it, lanes are reused."""

EXACT_MAX = 2**53
"""The largest exact integer in JavaScript. Larger times are wall-clock times, and are shown relative to the first."""


class PageSteps:
    """The events of a history and the notes of a trace, merged in order of occurrence.

    Attributes:
        of_row: The step of each event, by its row in the history.
        notes: The notes with their steps, except timers.
        index: The event index of each step; -1 for a note.
        times: The time of each step in nanoseconds, non-decreasing. None if an event has no time.
    """

    def __init__(self, history: History, trace: Trace) -> None:
        notes = [note for note in trace if note.kind != "timer" or note.is_own]
        rows = _rows_in_order(history)
        before = _notes_before(history, notes, set(trace.nodes)) if notes else []
        self.of_row = np.empty(len(rows), dtype=np.int64)
        self.of_row[rows] = np.arange(len(rows)) + np.array(before or [0], dtype=np.int64)
        taken = set(self.of_row.tolist()) if notes else set()
        free = (step for step in range(len(rows) + len(notes)) if step not in taken)
        self.notes: Sequence[tuple[int, Note]] = list(zip(free, notes, strict=False))
        self.index = np.full(len(rows) + len(notes), ABSENT, dtype=np.int64)
        self.index[self.of_row] = history.columns.index
        self.times = self._times(history)

    def _times(self, history: History) -> npt.NDArray[np.int64] | None:
        times = np.empty(len(self.index), dtype=np.int64)
        times[self.of_row] = history.columns.time
        for step, note in self.notes:
            times[step] = note.time
        if not len(times) or (times == NO_TIME).any():
            return None
        monotonic = np.maximum.accumulate(times)
        return monotonic - monotonic[0] if monotonic[-1] > EXACT_MAX else monotonic


def _rows_in_order(history: History) -> npt.NDArray[np.int64]:
    if history.header.order == "lines":
        return np.arange(len(history))
    return np.argsort(real_time_positions(history.columns, clock_error_ns=0, where=history.where))


def _notes_before(history: History, notes: Sequence[Note], nodes: set[str]) -> list[int]:
    """Return, for each event, the number of notes that precede it.

    At the same instant, a client's sends follow its events and all other notes precede them. A request thus follows its
    invocation, and a response precedes the completion.
    """
    counts, count = [], 0
    for time in history.columns.time.tolist():
        while count < len(notes) and (
            notes[count].time < time
            or (notes[count].time == time and (notes[count].kind != "send" or notes[count].node in nodes))
        ):
            count += 1
        counts.append(count)
    return counts


class Lanes:
    """The lanes from top to bottom: clients, then intermediaries, then nodes.

    Attributes:
        names: The names of the lanes.
        nodes: The number of lanes at the end that are nodes.
        of_operation: The lane of each operation, in the order of `History.pairing`.
    """

    def __init__(self, history: History, trace: Trace, *, is_live: bool = False, others: Iterable[str] = ()) -> None:
        """`others` are further addresses that need a lane."""
        has_addresses = bool(trace) and ABSENT not in history.columns.session[history.pairing.invocation]
        places = list(
            _live_clients(history) if is_live else _sessions(history) if has_addresses else _processes(history)
        )
        names = dict(places)
        clients = sorted(names) if is_live else sorted(names, key=lambda place: (len(names[place]), names[place]))
        at = {place: lane for lane, place in enumerate(clients)}
        self.of_operation = [at[place] for place, _ in places]
        nodes = dict.fromkeys((*trace.nodes, *(note.node for note in trace.of_kind("start"))))
        addresses = [*(note.node for note in trace), *others]
        met = dict.fromkeys(
            [*(names[place] for place in clients), *(_client(each) for each in addresses if each not in nodes)]
        )
        self.names = [*(name for name in met if name not in nodes), *nodes]
        self.nodes = len(nodes)
        self._place = {name: lane for lane, name in enumerate(self.names)}

    def of(self, address: str) -> int:
        """Return the lane of a node, or of any incarnation of a client; -1 for an unknown address."""
        return self._place.get(address, self._place.get(_client(address), ABSENT))


def _client(address: str) -> str:
    """Strip the incarnation from an address: `c3.2` becomes `c3`."""
    return address.partition(".")[0]


def _sessions(history: History) -> Iterator[tuple[int, str]]:
    """Yield the lane of each operation and its network address. The sessions of one client share a lane."""
    columns = history.columns
    addresses = [f"c{client_of_session(session)}" for session in columns.sessions]
    lanes = {address: code for code, address in enumerate(addresses)}
    for code in columns.session[history.pairing.invocation].tolist():
        yield lanes[addresses[code]], addresses[code]


def _live_clients(history: History) -> Iterator[tuple[int, str]]:
    """Yield a lane for each client of real servers. Its name includes the nodes to which it sent requests."""
    columns, begins = history.columns, history.pairing.invocation
    processes = [columns.processes[code] for code in columns.process[begins].tolist()]
    clients = [process % SUCCESSOR if isinstance(process, int) else 0 for process in processes]
    nodes: defaultdict[int, set[str]] = defaultdict(set)
    for client, code in zip(clients, columns.node[begins].tolist(), strict=True):
        nodes[client].update([] if code == ABSENT else [columns.nodes[code]])
    names = {client: f"c{client}{' on ' * bool(own)}{' '.join(sorted(own))}" for client, own in nodes.items()}
    return ((client, names[client]) for client in clients)


def _processes(history: History) -> Iterator[tuple[int, str]]:
    """Yield the lane and its name for each operation of a history whose clients have no addresses.

    The processes of a session share a lane. Without sessions, a process that ends with `info` frees its lane, and so
    does every finished process if there are more than `LANES_MAX`.
    """
    columns, pairing = history.columns, history.pairing
    begins, ends = pairing.invocation, pairing.completion
    processes, sessions = columns.process[begins].tolist(), columns.session[begins].tolist()
    last = {process: number for number, process in enumerate(processes)}
    is_crowded = len(last) > LANES_MAX
    frees_lane = ((ends != ABSENT) & (is_crowded | (columns.kind[ends] == CODES[Kind.INFO]))).tolist()
    lanes: dict[tuple[bool, int], int] = {}
    names: list[str] = []
    free: list[tuple[int, int]] = []
    for number, (begin, end) in enumerate(zip(begins.tolist(), ends.tolist(), strict=True)):
        process, session = processes[number], sessions[number]
        owner = (False, process) if session == ABSENT else (True, session)
        if owner not in lanes:
            is_free = session == ABSENT and free and free[0][0] < begin
            lanes[owner] = heappop(free)[1] if is_free else len(names)
            names += (
                []
                if is_free
                else [_name(columns.processes[process], None if session == ABSENT else columns.sessions[session])]
            )
        if session == ABSENT and frees_lane[number] and last[process] == number:
            heappush(free, (end, lanes[owner]))
        yield lanes[owner], names[lanes[owner]]


def _name(process: int | str, session: int | str | None) -> str:
    return f"process {process}" if session is None else f"session {session}"
