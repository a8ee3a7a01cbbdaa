"""Reads what the machines of a run reported to explain a failure; see `Evidence.diagnostics`."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.node_error import NodeError
from ...histories.session_names import client_of_session
from ...histories.trace import Note
from ..programs.go.deadlocks import select_suspects
from .left_out import describe_left_out
from .localhost import describe_misdialed

ATTEMPTED: Final = "attempted"
"""A connection that goes to no other machine. The facts are its address, and whether something listened there."""

HEARD_PEER: Final = "heard-peer"
"""A node received its first data from another node. The fact is the sender."""

RESPONDERS: Final = "responders"
"""A client's operation succeeded after several nodes had sent it data. The facts are those nodes, in order."""

WAITING: Final = "waiting"
"""The facts are the lines at which a machine waited when an operation timed out."""

INVARIANT_CALLED: Final = "invariant-called"
"""The fact is whether the call was skipped, because it would have waited or the node was still starting."""

TIMED_OUT: Final = "timed-out"
"""A client's state when its operation timed out. The facts are the fields of `ClientState`."""

DISCONNECTED: Final = "disconnected"
"""A client's operation failed after a node had closed or reset a connection, and no node had sent it any data."""

UNDECODED: Final = "undecoded"
"""A client's operation failed with a `DECODING_ERROR` after it had received data. The fact is the last sender."""

CONNECTED: Final = "connected"
"""The fact is the number of connections that a machine has open, when a new one of its own makes that the most so far."""

ASSERTION_VANISHED: Final = "assertion-vanished"
"""The fact is the line of a failed assertion that something other than an `except` clause caught, such as C code."""

ABORTED: Final = "aborted"
"""The fact is the site of an abort or a panic that no network error explains."""

PRINTED_ASSERTION: Final = "assertion"
"""The type of the error for a failed assertion that an executable has printed."""

UNCONFINED: Final = "unconfined"
"""The kernel could not keep the C code of a Python machine within its folders; see `runtime.guards.landlock`."""

OPENED_DATABASE: Final = "opened-database"
"""A machine of the Python runtime opened an SQLite file for writing. No crash falls between SQLite's changes to it."""

SYNCED_IN_C: Final = "synced-in-c"
"""The same holds for other C code, which has made a sync."""

MADE_SHARED: Final = "made-shared"
"""A client has got the result of the service's `shared`, so the action of its call begins."""

ABANDONED: Final = "abandoned"
"""The program closed a connection while a fault held its reply. The fact is the time at which that fault began."""

REIMPORTED: Final = "reimported"
"""The facts are an installed package that machines import at each start, and the reason."""

ISOLATED_EXIT: Final = "isolated-exit"
"""A process ended by itself before it had used the network, so no other machine can have caused that."""

EXITED: Final = "exited"
"""A node's process ended by itself while the start of the service was watched. The facts are the fields of `Exit`."""

MISSING_CALL: Final = "missing-call"
"""The fact is a system call that failed with ENOSYS, as on a kernel without it."""

UNREADY: Final = "unready"
"""The facts are the node for which the cluster is waiting, or "", and the reason. Both are "" once it is ready."""

PENDING: Final = "pending"
"""The facts are the nodes of a compose project that have started and are not ready, whenever those change."""

HEALTHY: Final = "healthy"
"""The fact is a container that has passed its health check."""

STARTED: Final = "started"
"""A container has started its command, after any wait for other nodes."""

HANDED_OVER: Final = "handed-over"
"""A node's script has passed a command to the Python runtime."""

FINISHED: Final = "finished"
"""A job has succeeded, in this run or in the preparation. Its node stays up without a process."""

NO_ANSWER: Final = re.compile(
    r"timeout|timed out|conn.*refused|connect call failed|connection attempts failed"
    r"|deadline_exceeded|failed to connect to all addresses",  # of gRPC
    re.IGNORECASE,
)
"""Matches the errors of a request that no server answered, as opposed to one that a follower declined."""

DECODING_ERROR: Final = re.compile(
    r"\w*(DecodeError|DecodingError|ParseError|UnpicklingError|BadStatusLine|InvalidResponse):"
    r"|ValueError: (invalid literal|could not convert|(too many|not enough) values to unpack)"
    r"|error: unpack"  # of `struct`
)
"""Matches `type: message` for the errors of common decoders. Any other error may be the service's way to decline."""

GO_STATE: Final = re.compile(r" \[([^][]+)\]$")
"""Matches the state of a goroutine, which ends each `WAITING` fact of a Go server."""

LINES_MAX: Final = 3

ISOLATION_ADVICE: Final = (
    "The network is simulated, so real servers are unreachable, also on localhost. "
    "Start a stand-in on a node and connect to its name, or test real servers with `upheld live`. "
    "If the address belongs to a node, declare it in `addresses`"
)


class ClientState(NamedTuple):
    """The state of a client whose operation timed out.

    Attributes:
        has_heard: Whether it received anything during the operation, even an acknowledgement.
        woken_ns: When one of its timers last expired, or 0.
        timer_ns: When the next one is due, or 0 if it has none.
    """

    has_heard: bool = False
    woken_ns: int = 0
    timer_ns: int = 0


class Exit(NamedTuple):
    """The way in which a process ended by itself.

    Attributes:
        site: As in `NodeError`.
        files: A hash of the names and contents in the node's folders.
        has_heard: Whether the process had received anything from another machine.
        status: Its exit status, or None if it has none.
    """

    site: str
    files: int
    has_heard: bool
    status: int | None


def machine_of(operation: Operation) -> str:
    """Return the name of the machine that performed an operation."""
    client = client_of_session(operation.session)
    return f"c{client}" if isinstance(client, int) else client


def client_state(operation: Operation, evidence: Evidence) -> ClientState:
    """Return the state of the client when the operation timed out."""
    wanted = TIMED_OUT, machine_of(operation), operation.completed_ns
    facts: Any = next((each.facts for each in evidence.diagnostics if (each.kind, each.node, each.time) == wanted), ())
    return ClientState(*facts)


def is_unanswered(operation: Operation, diagnostics: Sequence[Note]) -> bool:
    """Return whether an operation failed without a reply from any node. A reply that declines it is an answer."""
    if operation.outcome is Kind.OK:
        return False
    if NO_ANSWER.search(str(operation.error or "timeout")):
        return True
    disconnects = (each for each in diagnostics if each.kind == DISCONNECTED)
    return any((each.node, each.time) == (machine_of(operation), operation.completed_ns) for each in disconnects)


def count_pooled(client: str, evidence: Evidence, *, before_ns: int) -> int:
    """Return how many connections a client and a node that it calls may have had in their pools."""
    notes: list[Any] = [each for each in evidence.diagnostics if each.kind == CONNECTED and each.time < before_ns]
    groups = [client], evidence.trace.nodes
    return sum(max((each.facts[0] for each in notes if each.node in machines), default=0) for machines in groups)


def describe_unreachable(evidence: Evidence) -> str:
    """Return a message about the addresses outside the simulation that machines tried, or "" if there are none."""
    return ". ".join(filter(None, (describe_left_out(evidence.diagnostics), _describe_missed(evidence))))


def _describe_missed(evidence: Evidence) -> str:
    if misdialed := describe_misdialed(evidence.diagnostics, evidence.trace.nodes, with_clients=True):
        return misdialed
    attempts = [(note.node, *note.facts) for note in evidence.diagnostics if note.kind == ATTEMPTED]
    reached = {address for _, address, is_reached in attempts if is_reached}
    missed = sorted({str(address) for _, address, _ in attempts if address not in reached})
    return f"Nothing listens at {', '.join(missed[:LINES_MAX])}. {ISOLATION_ADVICE}" if missed else ""


def find_finished(evidence: Evidence) -> set[str]:
    """Return the jobs that have succeeded."""
    return {note.node for note in evidence.diagnostics if note.kind == FINISHED}


def describe_errors(errors: Iterable[NodeError]) -> list[str]:
    """Return a sentence for each of the first errors."""
    return [f"{each.node} raised {each.site}: {each.message}".removesuffix(": ") for each in errors][:3]


def describe_missing_call(evidence: Evidence, nodes: Sequence[str]) -> list[str]:
    """Return a sentence about the last missing system call of the first of these nodes, if it made one."""
    notes = [note for note in evidence.diagnostics if note.kind == MISSING_CALL and note.node in nodes[:1]]
    return [f"{note.node} called {note.facts[0]}, which the simulated kernel lacks (ENOSYS)" for note in notes[-1:]]


def describe_reimported(evidence: Evidence) -> str:
    """Return a message about the installed packages that machines cannot share, or "" if there are none."""
    reasons = [f"{note.facts[0]} ({note.facts[1]})" for note in evidence.diagnostics if note.kind == REIMPORTED]
    return f"imported again at each start of a machine, which slows runs down: {', '.join(reasons)}" if reasons else ""


def describe_waiting(operation: Operation, evidence: Evidence, *, is_brief: bool = False) -> list[str]:
    """Return a line for each place where the client and the nodes waited when the operation timed out."""
    client = machine_of(operation)
    notes = (each for each in evidence.diagnostics if each.kind == WAITING and each.time == operation.completed_ns)
    places = {each.node: [str(place) for place in each.facts] for each in notes}
    return [
        f"{machine} waits at {place}" + (f" ({count} times)" if count > 1 else "")
        for machine in dict.fromkeys((client, operation.node or client, *evidence.trace.nodes))
        for place, count in _count_places(places.get(machine, ()))[: LINES_MAX if is_brief else None]
    ]


def _count_places(places: Sequence[str]) -> list[tuple[str, int]]:
    """Return the most common places of one machine, or all if a goroutine waits for a lock: any might hold it."""
    counts = Counter(places)
    suspects = select_suspects({place: state[1] for place in counts if (state := GO_STATE.search(place))})
    if not suspects:
        return counts.most_common(LINES_MAX)
    others = [place for place in counts if place not in suspects]
    return [(place, counts[place]) for place in (*suspects, *others)]
