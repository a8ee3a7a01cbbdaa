"""`ServerCluster`: the running servers that `with upheld.cluster(...)` yields."""

from __future__ import annotations

import socket
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec.structs import asdict, replace

from ...checkers.verdict import Verdict
from ...histories.errors import UsageError, no_such
from ...histories.open_operation import describe_exception
from ...impl.node import Rng
from ...specs.model import Call, Model, model_name
from ..modules import resolve_model
from ..plan import Fault, Phases, Plan, read_plan
from ..threads.modeled.subject import Subject
from .clients import in_background
from .faults import ACTIONS, FaultTargets
from .generation import FAULTS_BY_NAME, draw_faults, draw_operations, fault_names
from .node import Server
from .plans import SYSTEM, LiveSettings, convert, nanoseconds
from .processes import describe_log_tail
from .runner import ServerPlan, ServerRunner

__all__ = ["REFUSED", "ServerCluster"]

REFUSED: Final = (ConnectionRefusedError,)
"""The default definite failures: the request was never sent, so it had no effect."""


class ServerCluster:
    """A running cluster of real servers, started by `upheld.cluster`.

    Attributes:
        servers: The servers n1, n2, ...
        folder: The folder with the servers' data and logs, and the plan, history and verdict of the run.
    """

    def __init__(
        self, targets: FaultTargets, folder: Path, ready: Callable[[Server], object] | None, startup_s: float
    ) -> None:
        self.servers = tuple(node.server for node in targets.nodes.values())
        self.folder = folder
        self._targets, self._ready, self._startup_s = targets, ready, startup_s
        self._runner = ServerRunner(targets, folder)

    @property
    def has_finding(self) -> bool:
        """Whether a run was started and did not end upheld. If so, a temporary folder is not deleted."""
        return self._runner.has_finding

    @has_finding.setter
    def has_finding(self, value: bool) -> None:
        self._runner.has_finding = value

    def wait(self) -> None:
        """Wait until all servers are ready.

        Raises:
            UsageError: A server exited or is not ready in time.
        """
        deadline = time.monotonic() + self._startup_s
        for server in self.servers:
            while problem := self._why_not_ready(server, max(1.0, deadline - time.monotonic())):
                for node in self._targets.nodes.values():
                    if not node.is_running() and node.deaths:
                        raise UsageError(node.deaths[-1])
                if time.monotonic() > deadline:
                    raise UsageError(
                        f"{server.name} is not up after {self._startup_s:g} s (raise `startup` to wait longer): {problem}; "
                        f"{describe_log_tail(server.log)}"
                    )
                time.sleep(0.05)

    def _why_not_ready(self, server: Server, timeout_s: float) -> str:
        try:
            socket.create_connection((server.host, server.port), timeout_s).close()
        except OSError:
            return f"nothing listens on its {{port}}, {server.port}"
        try:
            return (
                ""
                if not self._ready or in_background(self._ready, server).result(timeout_s)
                else "`ready` returned false"
            )
        except Exception as error:  # noqa: BLE001  # a starting server may cause any exception
            return f"`ready` raised {describe_exception(error)}"

    def can(self, fault: str) -> str:
        """Return the reason why this fault cannot be injected into this cluster, or "" if it can."""
        return self._runner.why_unsupported(_lookup_fault(fault).fault)

    @contextmanager
    def fault(self, name: str, **fields: Any) -> Iterator[None]:
        """Inject a fault for the duration of a `with` block, as in `fault("pause", nodes=["n1"])`.

        Args:
            name: The name of the fault.
            **fields: Fields of `Fault`.

        Raises:
            UsageError: The fault is invalid or is not supported on this cluster.
        """
        for field in sorted(fields.keys() - set(Fault.__struct_fields__)):
            raise no_such("field", field, Fault.__struct_fields__, of="a fault")
        fault = _resolve_alias(Fault(fault=name, **fields))
        self._targets.check(fault)
        self._runner.check_faults([fault.fault])
        end = self._targets.begin(self._targets.resolve_targets(fault))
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
        accept: Collection[str] = (),
    ) -> Verdict:
        """Run a workload under faults, heal, read the final state from each server, and check the history.

        Args:
            ask: `ask(call, server)` performs one operation without retries and returns its result. With the signature
                `ask(call)` it chooses the server itself. `call.process` changes after each indeterminate operation.
            model: The model to check against.
            seconds: The duration of the workload and the faults.
            faults: Fault names to generate faults from, such as "pause,kill,partition", or a sequence of faults.
            interval: Seconds between generated faults.
            actions: The model actions that the system supports. Default: all.
            draw: `draw(rng, number)` returns the operation with that number. Default: reads, and writes of unique
                values.
            clients: The number of clients. Default: two per node.
            rate: Total operations per second.
            timeout: Seconds after which an operation is recorded as `info`, even if `ask` has not returned.
            settle: Seconds between healing and the final reads.
            recovery: Seconds to keep retrying the final reads.
            consistency: The consistency models or isolation levels that must hold. Default: linearizability, which for
                transactions is strict serializability.
            definite: Exceptions that mean the operation had no effect.
            seed: The random seed for the operations, the faults and their times.
            accept: The names of the unchecked coverage entries that must not make the verdict undecided, or `["all"]`.

        Raises:
            UsageError: An argument is invalid, a result is not a JSON value, or the cluster has already been used for a
                run.
        """
        resolved_model = resolve_model(model)
        subject = Subject(
            make=lambda: None,
            model=resolved_model,
            actions=tuple(sorted(actions or resolved_model.actions)),
            perform=ask,
        )
        for action in sorted(set(subject.actions) - resolved_model.actions):
            raise no_such("action", action, sorted(resolved_model.actions), of=model_name(resolved_model))
        clients = 2 * len(self.servers) if clients is None else clients
        if clients < 1 or not 0 < rate < float("inf"):
            raise UsageError(f"clients and rate must be above 0, got {clients} clients at a rate of {rate:g}")
        names = fault_names(faults) if isinstance(faults, str) else {}
        skipped = {
            name: reason for name, is_explicit in names.items() if not is_explicit and (reason := self.can(name))
        }
        skipped |= {name: self.can(name) for name in names if FAULTS_BY_NAME[name].fault not in ACTIONS}
        heal_ns = nanoseconds("seconds", seconds)
        final_ns = heal_ns + nanoseconds("settle", settle, least_ns=0)
        plan = Plan(
            system=SYSTEM,
            variant=Path(self._targets.nodes["n1"].command[0]).name,
            profile=faults if isinstance(faults, str) else "",
            seed=seed,
            nodes=len(self.servers),
            client_timeout_ns=nanoseconds("timeout", timeout),
            settings=asdict(LiveSettings(model if isinstance(model, str) else "", consistency, skipped, tuple(accept))),
            phases=Phases(heal_ns, heal_ns, final_ns, final_ns + nanoseconds("recovery", recovery, least_ns=0)),
        )
        enabled = [name for name in names if name not in skipped]
        drawn = draw_faults(plan, enabled, nanoseconds("interval", interval), has_leader=bool(self._targets.leader))
        plan = replace(
            plan,
            faults=tuple(drawn if isinstance(faults, str) else map(_resolve_alias, faults)),
            operations=tuple(draw_operations(plan, subject, draw, clients=clients, rate=rate)),
        )
        return self.replay(ask, plan, model=resolved_model, definite=definite)

    def replay(
        self,
        ask: Callable[..., Any],
        plan: Plan | Path | str,
        *,
        model: Model[Any] | None = None,
        definite: tuple[type[BaseException], ...] = REFUSED,
    ) -> Verdict:
        """Run the plan of an earlier `exercise` on this cluster and check the history.

        Args:
            ask: The client function, as for `exercise`.
            plan: The plan, or the path of its plan.json.
            model: The model. Required if the plan does not name one.
            definite: Exceptions that mean the operation had no effect.

        Raises:
            UsageError: The plan is invalid, or for the same reasons as `exercise`.
        """
        plan = plan if isinstance(plan, Plan) else read_plan(Path(plan))
        return self._runner.run(ServerPlan(plan, ask, model, definite))


def _lookup_fault(name: str) -> Fault:
    if name not in FAULTS_BY_NAME:
        raise no_such("fault", name, ACTIONS)
    return FAULTS_BY_NAME[name]


def _resolve_alias(fault: Fault) -> Fault:
    """Translate a fault name to its form in a plan: `kill` is a crash, and `hold` is a partition mode."""
    fault = convert(fault, Fault, "a fault")
    return replace(fault, **msgspec.to_builtins(_lookup_fault(fault.fault)))
