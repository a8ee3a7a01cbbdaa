"""A cluster that runs: what can be done with it inside of `with upheld.cluster(...)`."""

from __future__ import annotations

import socket
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec.structs import asdict, replace

from ...checkers.assessment import Question
from ...checkers.verdict import Upheld, Verdict
from ...histories.errors import UsageError, no_such
from ...histories.history import Header
from ...histories.open_operation import describe
from ...impl.node import Rng
from ...specs.model import Call, Model, model_name
from ...specs.objects import MODELS
from ..modules import model_of
from ..plan import Fault, Phases, Plan, read_plan, write_plan
from ..threads.subject import Subject
from .clients import in_background, takes_server
from .drawing import NAMED, draw_faults, draw_operations, fault_names
from .faults import ACTIONS, ServerWorld
from .node import Server
from .plans import SYSTEM, LiveSettings, check_live_plan, converted, nanoseconds, settings_of
from .processes import last_words
from .run import LiveRun
from .verdicts import judged

REFUSED: Final = (ConnectionRefusedError,)
"""Nothing was sent, so nothing was done."""


class ServerCluster:
    """Servers that `starting.cluster` has started.

    Attributes:
        servers: n1, n2, ...
        folder: holds their folders and logs, and the plan, history and verdict of the run.
        has_finding: whether a run has ended otherwise than upheld.
    """

    def __init__(
        self, world: ServerWorld, folder: Path, ready: Callable[[Server], object] | None, startup_s: float
    ) -> None:
        self.servers = tuple(node.server for node in world.nodes.values())
        self.folder, self.has_finding = folder, False
        self._world, self._ready, self._startup_s = world, ready, startup_s

    def wait(self) -> None:
        """Until all servers answer.

        Raises:
            UsageError: one has ended, or does not answer in time.
        """
        deadline = time.monotonic() + self._startup_s
        for server in self.servers:
            while problem := self._why_not_ready(server, max(1.0, deadline - time.monotonic())):
                for node in self._world.nodes.values():
                    if not node.is_running() and node.deaths:
                        raise UsageError(node.deaths[-1])
                if time.monotonic() > deadline:
                    raise UsageError(
                        f"{server.name} is not up after {self._startup_s:g} s (`startup` gives more time): {problem}; "
                        f"{last_words(server.log)}"
                    )
                time.sleep(0.05)

    def _why_not_ready(self, server: Server, patience_s: float) -> str:
        try:
            socket.create_connection((server.host, server.port), patience_s).close()
        except OSError:
            return f"nothing listens on its {{port}}, {server.port}"
        try:
            return "" if not self._ready or in_background(self._ready, server).result(patience_s) else "`ready` says no"
        except Exception as error:  # noqa: BLE001  # a server that is starting may cause any
            return f"`ready` ends in {describe(error)}"

    def can(self, fault: str) -> str:
        """Why a fault of this name cannot be done here and now; "" where it can."""
        return self._world.can(_named(fault).fault)

    @contextmanager
    def fault(self, name: str, **fields: Any) -> Iterator[None]:
        """A fault that is in force inside of the block: `fault("pause", nodes=["n1"])`, with the fields of a `Fault`.

        Raises:
            UsageError: it makes no sense, or cannot be done here.
        """
        for field in sorted(fields.keys() - set(Fault.__struct_fields__)):
            raise no_such("field", field, Fault.__struct_fields__, of="a fault")
        fault = _as_kind(Fault(fault=name, **fields))
        self._world.check(fault)
        if reason := self.can(name):
            raise UsageError(f"{name} cannot be done: {reason}")
        end = self._world.begin(self._world.resolved(fault))
        try:
            yield
        finally:
            end()

    def exercise(
        self,
        ask: Callable[..., Any],
        model: Model[Any] | str,
        *,
        seconds: float = 20.0,
        faults: str | Sequence[Fault] = "",
        interval: float = 4.0,
        actions: Collection[str] | None = None,
        draw: Callable[[Rng, int], Call] | None = None,
        clients: int | None = None,
        rate: float = 100.0,
        timeout: float = 1.0,
        settle: float = 1.0,
        recovery: float = 15.0,
        consistency: str | None = None,
        definite: tuple[type[BaseException], ...] = REFUSED,
        seed: int = 0,
    ) -> Verdict:
        """Use the servers under faults, heal them, read at each what it holds, and judge what the clients saw.

        Args:
            ask: `ask(call, server)` performs one operation, without retries, and answers its result; `ask(call)` chooses the
                server itself. `call.process` is a new number after each operation whose end is unknown.
            model: what the system should be.
            seconds: how long clients and faults go on.
            faults: names to draw them from, "pause,kill,partition"; or the faults themselves.
            interval: seconds from one drawn fault to the next.
            actions: those of the model that the system has; None: all.
            draw: `draw(dice, number)` gives the operation of that number, in the place of reads and writes of new values.
            clients: how many; None: two for each node.
            rate: operations a second, of all clients together.
            timeout: seconds after which an operation ends `info`, whether or not `ask` returns.
            settle: seconds between the heal and the final reads.
            recovery: for how many seconds final reads may fail.
            consistency: the consistency models that are to hold; None: linearizability.
            definite: exceptions that rule out that anything was done.
            seed: decides the operations and faults, and when they are due.

        Raises:
            UsageError: an argument makes no sense, a result is no JSON value, or the cluster was exercised before.
        """
        held = model_of(model)
        used = Subject(make=lambda: None, model=held, actions=tuple(sorted(actions or held.actions)), perform=ask)
        for action in sorted(set(used.actions) - held.actions):
            raise no_such("action", action, sorted(held.actions), of=model_name(held))
        clients = 2 * len(self.servers) if clients is None else clients
        if clients < 1 or not 0 < rate < float("inf"):
            raise UsageError(f"{clients} clients at a rate of {rate:g}; give numbers above 0")
        names = fault_names(faults) if isinstance(faults, str) else {}
        left_out = {name: reason for name, is_named in names.items() if not is_named and (reason := self.can(name))}
        left_out |= {name: self.can(name) for name in names if NAMED[name].fault not in ACTIONS}
        heal_ns = nanoseconds("seconds", seconds)
        final_ns = heal_ns + nanoseconds("settle", settle, least_ns=0)
        plan = Plan(
            system=SYSTEM,
            variant=Path(self._world.nodes["n1"].command[0]).name,
            profile=faults if isinstance(faults, str) else "",
            seed=seed,
            nodes=len(self.servers),
            client_timeout_ns=nanoseconds("timeout", timeout),
            settings=asdict(LiveSettings(model if isinstance(model, str) else "", consistency, left_out)),
            phases=Phases(heal_ns, heal_ns, final_ns, final_ns + nanoseconds("recovery", recovery, least_ns=0)),
        )
        wanted = [name for name in names if name not in left_out]
        drawn = draw_faults(plan, wanted, nanoseconds("interval", interval), has_leader=bool(self._world.leader))
        plan = replace(
            plan,
            faults=tuple(drawn if isinstance(faults, str) else map(_as_kind, faults)),
            operations=tuple(draw_operations(plan, used, draw, clients=clients, rate=rate)),
        )
        return self.replay(ask, plan, model=held, definite=definite)

    def replay(
        self,
        ask: Callable[..., Any],
        plan: Plan | Path | str,
        *,
        model: Model[Any] | None = None,
        definite: tuple[type[BaseException], ...] = REFUSED,
    ) -> Verdict:
        """Do the plan of an earlier `exercise`, or that of its plan.json; `model` is needed where it had no name.

        Raises:
            UsageError: as `exercise` does.
        """
        plan = plan if isinstance(plan, Plan) else read_plan(Path(plan))
        settings, path = settings_of(plan), self.folder / "history.jsonl"
        if path.exists():
            raise UsageError("these servers hold what an earlier run wrote; start a new cluster for each run")
        if model is None and not settings.model:
            raise UsageError("the model of this plan has no name; give it as `model`")
        held = model_of(settings.model) if model is None else model
        question = Question(model=held, consistency=settings.consistency)
        takes_server(ask)
        check_live_plan(plan, self._world)
        kinds = dict.fromkeys(fault.fault for fault in plan.faults)
        left_out = settings.left_out | {kind: reason for kind in kinds if (reason := self._world.can(kind))}
        (self.folder / "plan.json").write_bytes(write_plan(plan))
        self.has_finding = True
        header = Header(model=settings.model if settings.model in MODELS else None, seed=plan.seed)
        run = LiveRun(self._world, plan, path, header, definite)
        run.perform(ask, held, left_out)
        verdict = judged(run, question, held, left_out)
        self.has_finding = not isinstance(verdict, Upheld)
        return verdict


def _named(name: str) -> Fault:
    if name not in NAMED:
        raise no_such("fault", name, ACTIONS)
    return NAMED[name]


def _as_kind(fault: Fault) -> Fault:
    """As a plan has it: `kill` is a crash, and `hold` a partition of that mode."""
    fault = converted(fault, Fault, "a fault")
    return replace(fault, **msgspec.to_builtins(_named(fault.fault)))
