"""The plan of a run: everything that happens to a system from outside, as explicit data.

A run is a pure function of its plan; a seed only generates one. A plan is JSON, so it can be kept, shrunk, sent to a
colleague and replayed.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, Literal, TypeAlias, TypeVar

import msgspec

from ..histories.errors import UsageError
from ..histories.values import freeze, thaw

T = TypeVar("T", bound=msgspec.Struct)

LEADER: Final = "leader"
"""In a fault: the node that began to lead last, when the fault begins; the first node while nobody has."""

LAST: Final = {"last": True}
"""Inside an argument: what the client observed last, resolved when the operation begins: the result of its session's last
ok operation on the same key that had one (neither null nor a truth value, which say nothing about the state), or null."""


Fences: TypeAlias = Literal["strict", "virtual"]
"""What happens when code reaches for a clock or dice of its own: it ends the run, or it is answered (`harness.guards`)."""

Timing: TypeAlias = Literal["says", "preload", "kernel", "real"]


class PlannedOperation(msgspec.Struct, frozen=True, omit_defaults=True):
    """What a client is to do.

    Attributes:
        client: which one, from 0.
        at_ns: not before this; it begins at max(at_ns, the client is free).
        action, key, argument: as in `impl.node.Invocation`; the argument may hold LAST.
        node: the node to turn to first; "" leaves it to the client.
    """

    client: int
    at_ns: int
    action: str
    key: Any = None
    argument: Any = None
    node: str = ""


class Occurrence(msgspec.Struct, frozen=True):
    """The k-th time (from 1) that something happens at a node.

    An effect (`send`, `store`, `sync`, `set_timer`, ...), an input (`message`, `timer`), or a note of that kind
    (`note:leads`). An effect is counted when it has been carried out (a `sync` when it begins), an input before it is
    handled. A `node` of "*" counts over all nodes.
    """

    node: str
    event: str
    k: int = 1


class Fault(msgspec.Struct, frozen=True, omit_defaults=True, kw_only=True):
    """One thing done to the system.

    Attributes:
        fault: its kind; `harness.faults.FAULTS` lists them with what they read from here.
        at_ns: when it begins; None when `on` says so.
        on: what it waits for instead.
        undo_after_ns: how long until its inverse (restart, heal); None leaves it until the heal of the plan.
        nodes: who is hit; nobody means all, or, with `on`, the node where it happened. "leader" is resolved when the
            fault begins: whoever led last, or the first node.
        sides: the sides of a partition; who is on no side is cut from all of them. Clients stand with the node they talk
            to unless they are named.
        cut: the links of a partition, in place of sides, each in one direction: "n1>n2". So can be said what no sides can:
            a bridge, a ring of majorities, any directed graph.
        mode: `drop`, `hold` (delivered after the heal) or `slow` (`amount_ns` late).
        one_way: only what the first side sends to the others is hit.
        rate: a probability, or a factor, by kind.
        amount_ns: a duration, by kind.
        count: how many, by kind.
        joins: the name of the node that comes in, by kind: one that the plan does not begin with (n6 after five).
    """

    fault: str
    at_ns: int | None = None
    on: Occurrence | None = None
    undo_after_ns: int | None = None
    nodes: tuple[str, ...] = ()
    sides: tuple[tuple[str, ...], ...] = ()
    cut: tuple[str, ...] = ()
    mode: Literal["drop", "hold", "slow"] = "drop"
    one_way: bool = False
    rate: float = 0.0
    amount_ns: int = 0
    count: int = 0
    joins: str = ""


class Delay(msgspec.Struct, frozen=True, omit_defaults=True):
    """How long a message is under way.

    `constant` is `min_ns`; `uniform` lies between both; `exponential` has `mean_ns` on top of `min_ns` and ends at
    `max_ns`; other shapes are listed in `harness.randomness`.
    """

    shape: str = "uniform"
    min_ns: int = 500_000
    max_ns: int = 2_500_000
    mean_ns: int = 0


class Link(msgspec.Struct, frozen=True, omit_defaults=True):
    """What a link does to messages all along.

    Attributes:
        delay, loss, duplicate: of each message.
        fifo: whether it keeps the order of sending.
        bytes_per_s: its bandwidth; a message waits until those before it are through. 0: no limit.
        queue: how many messages may be under way or wait; what is sent beyond that is lost. 0: no limit.
    """

    delay: Delay = Delay()
    loss: float = 0.0
    duplicate: float = 0.0
    fifo: bool = False
    bytes_per_s: int = 0
    queue: int = 0


class Disk(msgspec.Struct, frozen=True, omit_defaults=True):
    """How a node's disk behaves: the duration of a `sync`, and whether a crash may leave a torn prefix of unsynced writes."""

    sync_ns: int = 100_000
    torn: bool = False


class ClockSkew(msgspec.Struct, frozen=True, omit_defaults=True):
    """How a node's clocks differ from virtual time: offset of the wall clock, and drift of both in parts per million."""

    offset_ns: int = 0
    drift_ppm: int = 0


class Delivery(msgspec.Struct, frozen=True, omit_defaults=True):
    """The fate of one message, whatever its link says: `delay_ns`, or lost when that is None; how many copies arrive."""

    delay_ns: int | None = None
    copies: int = 1


class Phases(msgspec.Struct, frozen=True):
    """When the storm ends (everything heals), when workloads fall quiet, when final reads begin, and the end at the latest."""

    heal_ns: int = 0
    quiet_ns: int = 0
    final_ns: int = 0
    end_ns: int = 0


class Expectation(msgspec.Struct, frozen=True, omit_defaults=True):
    """What a replay must find again: the digest, and the kind of anomaly by claim.

    `source` is the digest of the code that ran (`campaigns.source`): only where it is the same must the run be.
    """

    digest: str = ""
    anomaly: dict[str, str] = {}
    source: str = ""


class Program(msgspec.Struct, frozen=True, omit_defaults=True):
    """What runs on each machine, where that is a child process (`harness.programs`).

    Attributes:
        command: as it was typed, in words.
        time: how its time passes: it `says` when it is done, the `preload` library governs it, the `kernel` is asked
            whether it waits, or it runs in `real` time.
        home: where the command was typed; in a file, as seen from the folder of that file.
        patience_s: how long it may take to start, or to handle one input, by the real clock.
        events_max: after so many events the run is cut off.
    """

    command: tuple[str, ...]
    time: Timing
    home: str = "."
    patience_s: float = 30.0
    events_max: int = 5_000_000


class Plan(msgspec.Struct, frozen=True, kw_only=True):
    """One run, from outside.

    Attributes:
        system, variant, mutants: what is tested.
        claims: the claims that a replay checks; none means all of the system's.
        workload, profile: where operations and faults came from; a replay does not need them.
        seed: of all luck inside the run.
        nodes: how many; they are called n1, n2, ...; programs n0, n1, ..., as Maelstrom calls them.
        front: whether an object in front of the machines is shared (`one`) or belongs to each client.
        client_timeout_ns: after this an operation ends `info`, and its client is replaced.
        settings: the system's parameters.
        links: by link, "n1>n2", or "*" for all others; `disks` and `clocks` likewise by node.
        deliveries: by message, "n1>n2#17" is the 17th (from 1) that n1 sends to n2.
        forsaken: nodes that are dead for ever from the heal on: the heal is that of a quorum only.
        fences: what happens when code reaches for a clock or dice of its own.
        module: the module that has the system: a dotted name, or a file as seen from the folder of the plan; "" for one that
            upheld finds by its name.
        program: what runs on each machine; None: nodes in Python.
    """

    upheld: int = 1
    system: str
    variant: str = "reference"
    mutants: tuple[str, ...] = ()
    claims: tuple[str, ...] = ()
    workload: str = ""
    profile: str = ""
    seed: int = 0
    nodes: int = 3
    front: Literal["one", "per_client"] = "per_client"
    client_timeout_ns: int = 1_000_000_000
    settings: dict[str, Any] = {}
    operations: tuple[PlannedOperation, ...] = ()
    faults: tuple[Fault, ...] = ()
    links: dict[str, Link] = {}
    disks: dict[str, Disk] = {}
    clocks: dict[str, ClockSkew] = {}
    deliveries: dict[str, Delivery] = {}
    forsaken: tuple[str, ...] = ()
    phases: Phases = Phases()
    fences: Fences = "strict"
    expect: Expectation = Expectation()
    module: str = ""
    program: Program | None = None

    @property
    def node_ids(self) -> tuple[str, ...]:
        """n1, n2, ...; of programs n0, n1, ..."""
        first = 0 if self.program else 1
        return tuple(f"n{number}" for number in range(first, first + self.nodes))

    @property
    def size(self) -> tuple[int, int]:
        """How many operations it invokes, final reads included; and how many faults it has, and messages with a fate of their own."""
        return len(self.operations), len(self.faults) + len(self.deliveries)


def write_plan(plan: Plan) -> bytes:
    """The plan as canonical JSON, one line to each operation and fault, so that two plans can be compared by eye.

    Strict fences are not mentioned, nor that there is no program.
    """
    told: dict[str, Any] = msgspec.to_builtins(plan, enc_hook=plain)
    if plan.fences == "strict":
        del told["fences"]
    if plan.program is None:
        del told["program"]
    lines = []
    for name, value in told.items():
        if isinstance(value, list) and name in {"operations", "faults"} and value:
            inner = ",\n  ".join(msgspec.json.encode(item, enc_hook=plain).decode() for item in value)
            lines.append(f'"{name}":[\n  {inner}]')
        else:
            lines.append(f'"{name}":{msgspec.json.encode(value, enc_hook=plain).decode()}')
    return ("{" + ",\n ".join(lines) + "}\n").encode()


def module_of(path: Path) -> str:
    """The module that has the system of the plan in this file, as a command line names it; "" where the plan names none.

    Raises:
        UsageError: the file cannot be read, or holds no plan.
    """
    module = read_plan(path).module
    return str((path.parent / module).resolve()) if module.endswith(".py") else module


def read_plan(path: Path) -> Plan:
    """The plan in a file.

    Raises:
        UsageError: the file cannot be read, or holds no plan; the text names the field.
    """
    return read_as(Plan, path, "upheld run")


def parse_plan(text: bytes) -> Plan:
    """The plan in this JSON.

    Raises:
        UsageError: it holds no plan; the text names the field.
    """
    return _parse_as(Plan, text, "upheld run")


def read_as(kind: type[T], path: Path, command: str) -> T:
    """The plan of any such kind in a file, as that command writes it.

    Raises:
        UsageError: the file cannot be read, or holds no such plan; the text names the field.
    """
    try:
        return _parse_as(kind, path.read_bytes(), command)
    except OSError as error:
        raise UsageError(f"{path}: cannot read the plan: {error.strerror or error}") from error
    except UsageError as error:
        raise UsageError(f"{path}: {error}") from error


def _parse_as(kind: type[T], text: bytes, command: str) -> T:
    try:
        plan: Any = msgspec.json.decode(text, type=kind)
    except (msgspec.DecodeError, RecursionError) as error:
        raise UsageError(f"not a plan: {error}. Plans are written by `{command}`") from error
    if plan.upheld != 1:
        raise UsageError(f"a plan of format {plan.upheld}; this upheld reads format 1")
    read: T = msgspec.structs.replace(plan, operations=frozen(plan.operations))
    return read


def frozen(operations: tuple[T, ...]) -> tuple[T, ...]:
    """Operations of a plan that was read, with their keys and arguments as values that nobody can change."""
    return tuple(
        msgspec.structs.replace(operation, **{name: freeze(getattr(operation, name)) for name in ("key", "argument")})
        for operation in operations
    )


def plain(value: Any) -> Any:
    """What msgspec is to write for a value of a plan that it does not know; its `enc_hook`."""
    if isinstance(value, Mapping):
        return thaw(value)
    raise NotImplementedError(f"{type(value).__name__} cannot stand in a plan")
