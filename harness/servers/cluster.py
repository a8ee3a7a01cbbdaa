"""`ServerCluster`: the running servers that `with upheld.cluster(...)` yields."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, Literal

import msgspec
from msgspec.structs import replace

from ...checkers.assessment import Question, is_eventual
from ...checkers.verdict import Verdict
from ...histories.errors import UsageError, no_such
from ...histories.event import MISSING
from ...histories.open_operation import describe_exception, freeze_for_recording
from ...histories.values import thaw
from ...impl.node import SECOND, Rng
from ...specs.model import Call, Model
from ...specs.workloads import checked_actions
from ..clients.client import with_initial_value, with_keyword_hints
from ..commands.node_names import unless_numbered
from ..commands.server import REFUSED, Server
from ..modules import resolve_model
from ..plan import Fault, Phases, Plan, read_plan
from ..threads.modeled.subject import Subject
from .custom_faults import FaultFunction
from .evidence import FAKETIME_HINT
from .faults import ACTIONS, FaultTargets
from .generation import draw_covering_faults, draw_faults, draw_operations, fault_names, plan_final_reads
from .node import LiveNode, accepts_connections
from .plans import CLIENTS_MAX, SYSTEM, LiveSettings, convert, nanoseconds
from .processes import describe_log_tail
from .runner import ServerPlan, ServerRunner

__all__ = ["REFUSED", "ServerCluster"]

OVERLAP_MAX: Final = 10
SETTLE_S: Final = 1.0

DURATION_S: Final = 20.0
"""The default duration of a run that has no generated faults to cover."""


class ServerCluster:
    """A running cluster of real servers, as `upheld.cluster` yields it. Iterate over it, or index it, to get them.

    Attributes:
        servers: The servers, in order.
        folder: The folder with the servers' data and logs, and the plan, history and verdict of the run.
        runner: Runs the plan.
        names_options: Whether verdicts suggest options of the command line, and not keyword arguments.
    """

    def __init__(self, targets: FaultTargets, folder: Path, ready: Callable[[Server], object] | None) -> None:
        self.servers, self.folder, self.names_options = targets.servers, folder, False
        self._targets, self._ready = targets, ready
        self.runner = ServerRunner(targets, folder)

    def __len__(self) -> int:
        return len(self.servers)

    def __iter__(self) -> Iterator[Server]:
        return iter(self.servers)

    def __getitem__(self, index: Any) -> Any:
        return self.servers[index]

    @property
    def has_finding(self) -> bool:
        """Whether a run was started and did not end upheld. If so, a temporary folder is not deleted."""
        return self.runner.has_finding

    @has_finding.setter
    def has_finding(self, value: bool) -> None:
        self.runner.has_finding = value

    def wait(self, *, ready: bool = True, nodes: Collection[str] = ()) -> None:
        """Wait until all servers accept connections and, unless `ready` is false, pass the readiness check.

        With `nodes`, wait only for the servers with these names.

        Raises:
            UsageError: A server exited or is not ready in time.
        """
        if unknown := set(nodes).difference(self._targets.nodes):
            raise no_such("node", min(unknown), self._targets.nodes)
        startup_s, members = self._targets.timeout_s, self._targets.nodes.values()
        deadline = time.monotonic() + startup_s
        for node in [self._targets.nodes[name] for name in nodes] or members:
            while problem := self._why_not_ready(node.server, max(1.0, deadline - time.monotonic()), asks=ready):
                for other in members:
                    if not other.is_running() and other.has_reached_limit:
                        raise _start_failure(other, f"{other.memory_problem} (raise `memory` to allow more)")
                    if not other.is_running() and other.exits:
                        raise _start_failure(other, f"exited unexpectedly with status {other.exits[-1].status}")
                if time.monotonic() > deadline:
                    raise _start_failure(
                        node, f"is not up after {startup_s:g} s (raise `startup` to wait longer): {problem}"
                    )
                time.sleep(0.05)

    def _why_not_ready(self, server: Server, timeout_s: float, *, asks: bool) -> str:
        if not accepts_connections(server, timeout_s):
            return f"nothing listens on its {{host}} and {{port}}, {server.host}:{server.port}"
        try:
            if asks and self._ready and not self._targets.calls.call_within(self._ready, server, timeout_s=timeout_s):
                return "`ready` returned false"
        except Exception as error:  # noqa: BLE001  # a starting server may cause any exception
            return f"`ready` raised {describe_exception(error)}"
        return ""

    def can(self, fault: str) -> str:
        """Return the reason why this fault cannot be injected into this cluster, or "" if it can."""
        return self.runner.why_unsupported(fault)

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
        fault = self._resolve_alias(Fault(fault=name, **fields))
        self._targets.check(fault)
        if reason := self._targets.why_unsupported(fault):
            raise UsageError(f"cannot inject {name}: {reason}")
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
        seconds: float | str | None = None,
        faults: str | Sequence[str | FaultFunction] | Sequence[Fault] = "",
        interval: float | str = 4.0,
        actions: Collection[str] | None = None,
        draw: Callable[[Rng, int], Call] | None = None,
        clients: int | None = None,
        rate: float = 100.0,
        timeout: float | str = 1.0,
        settle: float | str | None = None,
        recovery: float | str = 15.0,
        consistency: str | None = None,
        definite: tuple[type[BaseException], ...] = REFUSED,
        seed: int = 0,
        accept: Collection[str] = (),
        overlap: int = 1,
        readers: int = 0,
        initial: Any = MISSING,
        sessions: Literal["process", "client"] = "process",
        hold_locks: float | str = 0,
    ) -> Verdict:
        """Run a workload under faults, heal, read the final state from each server, and check the history.

        A duration is a number of seconds, or a string such as "500ms". The times of faults count from when all clients
        start at once, and scheduled faults may overlap. The actions of `draw` are added to `actions`. Without
        `initial`, a bank's balances are read from the servers. `TimeoutError` is never definite. After an `info`, the
        process number increases by 1,000,000. For eventual consistency, replicas must converge within `settle`.

        If there are fewer clients than nodes, each call goes to a random node. The final reads go to one node after
        another until one answers, so a cluster in which only the leader answers is healthy. If they change nothing, the
        other nodes repeat them. A cluster can be exercised only once, because the model starts empty.

        The verdict lists the outcomes of each action, the common errors, the faults that took effect, the number of
        lost writes if reads return the written values, and the end of the log of a server that exited. If a weak
        consistency model allows lost writes, or final reads that differ between nodes, it is upheld with a note. For
        transactions, it names the strongest levels upheld and the weakest refuted, and the plan saves the level. In the
        report, each lane names its node, and each fault is followed by what the servers logged until the next one.

        Indeterminate operations can hide a loss: a missing element may have been dequeued, and a lost lock released. A
        note names such an element, and says if many operations are indeterminate. Libraries such as redis-py wrap a
        refused connection in an exception that they also use for other errors. With retries turned off, unwrap it in
        `ask`, so that it counts as definite:

            try:
                return client.get(call.key)
            except redis.ConnectionError as error:
                if isinstance(error.__context__, ConnectionRefusedError):
                    raise error.__context__ from None
                raise

        Args:
            ask: `ask(call, server)` performs one operation without retries and returns its result. With the signature
                `ask(call)` it chooses the server itself. `call.process` changes after each indeterminate operation.
                It may be async, and may return an `Answer`.
            model: The model to check against.
            seconds: The duration of the workload and the faults. Default: until each kind of fault has hit each node,
                which takes about a minute for three kinds and three nodes; or 20 with scheduled faults or none.
            faults: Fault names to generate faults from, such as "pause,kill,partition"; a list of such names and of
                your own fault functions; or a list of scheduled faults. "full" stands for those three, `stop-all` and
                `power-loss`, which needs a cluster with `disks=True`.
            interval: Seconds between timed faults, and the longest wait for a failover during a triggered one.
            actions: The model actions that the system supports. Default: all.
            draw: `draw(rng, number)` returns the operation with that number, such as `upheld.Call("put",
                rng.choice("xy"), number)`. Default: the model's workload.
            clients: The number of clients. Default: two per node.
            rate: Total operations per second.
            timeout: Seconds after which an operation is recorded as `info`, even if `ask` has not returned.
            settle: Seconds between healing and the final reads. Default: 1, or `recovery` for eventual consistency.
            recovery: Seconds to keep retrying the final reads.
            consistency: The consistency models or isolation levels that must hold. Default: linearizability, which for
                transactions is strict serializability.
            definite: Exceptions that mean the operation had no effect.
            seed: The random seed for the operations, the faults and their times.
            accept: The names of the unchecked coverage entries that must not make the verdict undecided, or `["all"]`.
            overlap: The number of generated faults that are active at the same time.
            readers: The number of additional clients that only read, and so are never held up by a write. They find
                stale reads on a node whose other clients are waiting.
            initial: The initial value, as for `upheld.exercise`.
            sessions: What session guarantees apply to: each `process`, which ends with an `info`, or each `client`. Use
                `client` if your client keeps its session or token after an `info`.
            hold_locks: The time for which some locks are held. If `acquire` blocks, set `timeout` above it.

        Raises:
            UsageError: An argument is invalid, a result is not a JSON value, or the cluster has already been used for a
                run.
        """
        resolved_model, initial = resolve_model(model), freeze_for_recording(initial)
        started_model = with_initial_value(resolved_model, initial)
        chosen = tuple(sorted(checked_actions(started_model, actions or None)))
        clients = 2 * len(self.servers) if clients is None else clients
        if clients < 1 or not 0 < rate < float("inf"):
            raise UsageError(f"clients and rate must be above 0, got {clients} clients at a rate of {rate:g}")
        if not (clients <= CLIENTS_MAX and 0 <= readers <= CLIENTS_MAX and 1 <= overlap <= OVERLAP_MAX):
            raise UsageError(
                f"clients and readers can be up to {CLIENTS_MAX:,}, and overlap from 1 to {OVERLAP_MAX}; "
                f"got {clients}, {readers} and {overlap}"
            )
        scheduled = [self._resolve_alias(each) for each in faults if isinstance(each, Fault)]
        profile = faults if isinstance(faults, str) else self._profile_of(faults)
        names = fault_names(profile, self._targets.custom)
        skipped = {name: self.can(name) for name, is_explicit in names.items() if not is_explicit}
        skipped |= {name: self.can(name) for name in names if self._targets.lookup(name).fault not in ACTIONS}
        skipped = {name: reason for name, reason in skipped.items() if reason}
        heal_ns = nanoseconds("seconds", DURATION_S if seconds is None else seconds)
        recovery_ns = nanoseconds("recovery", recovery, least_ns=0)
        if settle is None:
            settle = max(SETTLE_S, recovery_ns / SECOND) if is_eventual(Question(consistency=consistency)) else SETTLE_S
        settle_ns = nanoseconds("settle", settle, least_ns=0)
        plan = Plan(
            system=SYSTEM,
            variant=Path(next(iter(self._targets.nodes[self.servers[0].name].command), "attached")).name,
            profile=profile,
            seed=seed,
            nodes=len(self.servers),
            names=unless_numbered(list(self._targets.nodes)),
            client_timeout_ns=nanoseconds("timeout", timeout),
            phases=Phases(heal_ns),
        )
        enabled, interval_ns = [name for name in names if name not in skipped], nanoseconds("interval", interval)
        has_leader = bool(self._targets.leader)
        if seconds is None and not scheduled and any(not self.can(name) for name in enabled):
            drawn, heal_ns = draw_covering_faults(plan, enabled, interval_ns, has_leader=has_leader, overlap=overlap)
        else:
            drawn = draw_faults(plan, enabled, interval_ns, has_leader=has_leader, overlap=overlap)
        plan = replace(plan, phases=Phases(heal_ns, heal_ns, heal_ns + settle_ns, heal_ns + settle_ns + recovery_ns))
        if draw is not None:
            calls = draw_operations(plan, started_model, draw, clients=clients, readers=readers, rate=rate)
            plan = replace(plan, operations=tuple(calls))
            chosen = tuple(sorted({*chosen, *(each.action for each in plan.operations)} & started_model.actions))
            subject = Subject(make=lambda: None, model=started_model, actions=chosen, perform=ask)
            if (final_reads := plan_final_reads(plan, subject)) is not None:
                plan, chosen = replace(plan, operations=(*plan.operations, *final_reads)), ()
        settings = LiveSettings(
            model=model if isinstance(model, str) else "",
            consistency=consistency,
            left_out=skipped,
            accept=(accept,) if isinstance(accept, str) else tuple(accept),
            actions=chosen,
            clients=clients,
            readers=readers,
            rate=rate,
            initial=msgspec.UNSET if initial is MISSING else thaw(initial),
            sessions=sessions,
            probes=bool(scheduled or drawn),
            hold_locks_ns=nanoseconds("hold_locks", hold_locks, least_ns=0),
        )
        plan = replace(plan, faults=(*scheduled, *drawn), settings=msgspec.to_builtins(settings))
        return self.replay(ask, plan, model=resolved_model, definite=definite)

    def _profile_of(self, faults: Sequence[str | FaultFunction | Fault]) -> str:
        """Return the names of the faults to generate, separated by commas."""
        others = (each for each in faults if not isinstance(each, Fault))
        return ",".join(each if isinstance(each, str) else self._targets.register(each) for each in others)

    def _resolve_alias(self, fault: Fault) -> Fault:
        """Translate a fault name to its form in a plan: `kill` is a crash, and `hold` is a partition mode."""
        fault = convert(fault, Fault, "a fault")
        return replace(fault, **msgspec.to_builtins(self._targets.lookup(fault.fault)))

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
        verdict = self.runner.run(ServerPlan(plan, ask, model, definite))
        if self.names_options:
            return verdict
        return with_keyword_hints(
            verdict, plan.settings.get("model") or model or "", plan.settings.get("initial", MISSING)
        )


def _start_failure(node: LiveNode, event: str) -> UsageError:
    hint = f"; {FAKETIME_HINT}" if node.clock else ""
    return UsageError(f"{node.server.name} {event}; {describe_log_tail(node.server.log)}{hint}")
