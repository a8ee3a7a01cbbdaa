"""One line of the account of a service."""

from __future__ import annotations

from typing import Any, Final, Literal

import msgspec

from ...harness.services.processes.debugging import format_time
from ...harness.services.source_lines import SourceLine

JSON_FIELDS: Final = {"time_ns", "kind", "text", "machine", "to", "connection", "arrived_ns", "losses", "is_marked"}
OPTIONAL_JSON_FIELDS: Final = ("protocol", "request", "reply", "fate", "caller", "step")


class Entry(msgspec.Struct, frozen=True, kw_only=True):
    """One line of an account. JSON has the fields up to `is_marked`, and those up to `lines` unless they are empty.

    Attributes:
        time_ns, text: The time and the description.
        kind: `command`, `operation`, `fault`, `lifecycle`, `output`, `connection`, `data`, `arrival` or `framing`. An
            application also has `exchange`, and `stack` for the place at which a fault found a thread or task.
        machine, to: The machine or sender, and the receiver. Each is empty if there is none.
        connection: The number of the TCP connection, or None.
        arrived_ns: When the traffic arrived, or None.
        losses: The cause of each lost transmission.
        is_marked: Whether it is an operation of the counterexample, or a printed line that a failed property cites.
        protocol, request, reply: For an exchange, `http`, `resp`, `postgres` or `sqlite`, and its two texts.
        fate: For an exchange, `answered`, `late`, `never-read`, `given-up`, `reset`, `refused` or `unanswered`.
        caller: The client whose call caused it, if that is known.
        step: For a fault at a step of an application, and for the exchange that it struck, the name of that step.
        lines: The stack, innermost first. Each line has a `file`, `number`, `function`, `is_library` and `text`.
        cited_lines: Those of them that are shown beside the text.
        episode: In an application, the number of the call or the turn of a loop that it belongs to, or 0.
        mishaps: What became of an exchange, unless it was answered at once.
        is_read: Whether it is an exchange that is known to change no data.
        is_decoded: Whether it is traffic that an exchange describes.
        is_traceback: Whether it is a line of a traceback. The last one has the stack.
        is_invocation: Whether it is the start of an operation.
        is_setup: Whether it opens, prepares or closes a connection in the normal way.
        is_crash: Whether it is a crash of any kind.
        is_exit: Whether it is a crash that no fault injected.
        is_restart: Whether it is a restart.
        is_error: Whether it is the end of an operation that failed or whose outcome is unknown, or an error reply.
        action: The action of an operation, or "".
        binary_size: The number of bytes of the binary data that it shows, or 0.
        count, repeats: In a brief account, the number of entries that were folded into it, and their description.
        also_involved: The machines of those entries.
    """

    time_ns: int
    kind: Literal[
        "command",
        "operation",
        "fault",
        "lifecycle",
        "output",
        "connection",
        "data",
        "arrival",
        "framing",
        "exchange",
        "stack",
    ]
    text: str
    machine: str = ""
    to: str = ""
    connection: int | None = None
    arrived_ns: int | None = None
    losses: tuple[str, ...] = ()
    is_marked: bool = False
    protocol: str = ""
    request: str = ""
    reply: str = ""
    fate: str = ""
    caller: str = ""
    step: str = ""
    lines: tuple[SourceLine, ...] = ()
    cited_lines: tuple[SourceLine, ...] = ()
    episode: int = 0
    mishaps: str = ""
    is_read: bool = False
    is_decoded: bool = False
    is_traceback: bool = False
    is_invocation: bool = False
    is_setup: bool = False
    is_crash: bool = False
    is_exit: bool = False
    is_restart: bool = False
    is_error: bool = False
    action: str = ""
    binary_size: int = 0
    count: int = 1
    repeats: str = ""
    also_involved: tuple[str, ...] = ()

    def to_json(self) -> dict[str, Any]:
        """Return the entry as a JSON object."""
        fields = msgspec.to_builtins(self)
        result = {name: value for name, value in fields.items() if name in JSON_FIELDS}
        result |= {name: fields[name] for name in OPTIONAL_JSON_FIELDS if fields[name]}
        if self.lines:
            result["lines"] = [line._asdict() for line in self.lines]
        return result

    @property
    def is_injected(self) -> bool:
        """Whether it is the start or the end of a fault, or a crash that a fault caused."""
        return self.kind == "fault" or (self.is_crash and not self.is_exit)

    @property
    def is_traffic(self) -> bool:
        return self.kind in {"connection", "data", "arrival"}

    @property
    def involved(self) -> list[str]:
        """The machines that it concerns; none for a fault of the network."""
        return [name for name in dict.fromkeys([self.machine, self.to, self.caller, *self.also_involved]) if name]

    @property
    def time(self) -> str:
        return format_time(self.time_ns)

    @property
    def place(self) -> str:
        """Such as `n1`, `c0>n1 #2` for the second connection of the run, or `n2>n1 for c0`."""
        route = self.machine + f">{self.to}" * bool(self.to)
        if self.caller not in {"", self.machine}:
            return f"{route} for {self.caller}"
        return route + f" #{self.connection}" * bool(self.connection)

    @property
    def location(self) -> str:
        """Such as `shop.py:21<29` for line 21, called from line 29, or ""."""
        if not self.cited_lines:
            return ""
        first, *callers = self.cited_lines
        return "<".join([first.place, *(str(line.number) for line in callers)])

    @property
    def delivery(self) -> str:
        """What became of the traffic, or "" for other entries."""
        if self.kind not in {"connection", "data"}:
            return ""
        parts = [f"lost: {', '.join(dict.fromkeys(self.losses))}"] if self.losses else []
        if self.arrived_ns is not None:
            parts.append("resent, " * bool(parts) + f"arrives {format_time(self.arrived_ns)}")
        return "; ".join(parts) or "still in transit"

    @property
    def remark(self) -> str:
        """What follows the text in parentheses, or ""."""
        return "; ".join(filter(None, [self.delivery, self.mishaps, self.repeats]))
