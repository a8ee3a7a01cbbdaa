"""`SimulatedCluster`, the public class with which a test drives the simulator step by step.

It translates the user's terms (seconds, names of clients, calls that return or raise) into the operations and faults of
a plan, which `harness.simulator.driver` runs as they arrive. Every argument is checked before it becomes part of the plan.
"""

from __future__ import annotations

import os
import threading
import weakref
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self, TypeVar

from msgspec.structs import replace

from ...harness.campaigns.judging import EXTENSIONS_MAX
from ...harness.campaigns.store import Store
from ...harness.commands.node_names import resolve_alias
from ...harness.faults.nodes import RESTART
from ...harness.plan import LEADER, CrashCause, Fences, Plan, PlannedOperation, ScriptCheck
from ...harness.services.campaign.tactics import planner_of
from ...harness.services.machines.host import sharing_servers
from ...harness.services.machines.run import SCRIPT_CLIENTS_MAX
from ...harness.simulator.driver import NEVER_NS, Driver
from ...harness.simulator.node_incarnation import SlowedCode
from ...harness.system import System
from ...harness.world import store_root
from ...histories.errors import UsageError
from ...histories.history import History
from ...histories.trace import Trace
from ...impl.node import SECOND
from ..conformance.stores.availability import ATTEMPTS
from .actions import Action, actions_of, bind_call, freeze_all
from .arguments import empty_plan, locate_system, to_ns, to_timeout_ns
from .calls import StartedCall
from .checking import ClusterCheckResult, check_script
from .consistency import require_unambiguous
from .ending import ending_of
from .faults import InjectedFault, build_fault
from .retries import plan_retries
from .saving import save_and_describe, save_script
from .services import restart_defaults, start_service, targets_of, without_final_writes
from .tracking import is_tracking, track
from .updates import writes_of

__tracebackhide__ = True  # pytest shows the test's frame and hides those of this module

T = TypeVar("T")

STOPPING_FAULTS: Final = ("crash", "pause")
"""The faults that `heal` leaves to `restart` and `resume`."""


class SimulatedCluster:
    """A simulated cluster that a test drives step by step. Time is virtual, in seconds, and passes only in its methods.

        cluster = SimulatedCluster("raft-kv")
        cluster.call("put", "x", 1)
        cluster.partition("n1")
        assert cluster.call("get", "x", at="n2") == 1
        assert cluster.check("linearizable")

    The same steps give the same run on every machine. If a pytest test fails, the run of the cluster that it used last
    is saved. Elsewhere, call `save`, or use the cluster in a `with` block, which saves it on an exception.
    The cluster of a service has processes, which `close` or the end of the block ends.

    A method raises `UsageError` for a wrong argument, `NodeRaised` if a node raised an exception meanwhile, and
    `NondeterministicRun` if a node used the system's clock or random numbers.

    Args:
        system: A name such as "raft-kv", a `System`, a `Service`, "file.py", "file.py:Name" or "file.py@SUITE". With
            `suite`, a node class, an `Implementation` or its file.
        suite: The conformance suite whose protocol the implementation speaks.
        nodes: The number of nodes. Default: the supported size that is closest to 3.
        seed: The seed of the message delays and of the nodes' random numbers.
        variant: The variant of the system, such as "as-written".
        mutants: The name of a mutant to apply, or several.
        settings: Parameters that replace the system's defaults.
        timeout: The seconds after which the outcome of a call is unknown. Default: 2, or a longer `client_timeout_ns`.
            For a service, the default is at least two time scales.
        determinism: `strict`, or `virtual` for nodes that call the system's clock or random numbers.
        validate_calls: Whether to reject a call that is unlike those of the system's workloads. If False, a call is any
            action, followed by a key (or None) and an argument.
        folder: The directory to which a file name is relative.
    """

    def __init__(
        self,
        system: Any,
        *,
        suite: str | None = None,
        nodes: int | None = None,
        seed: int = 0,
        variant: str = "reference",
        mutants: str | Iterable[str] = (),
        settings: Mapping[str, Any] | None = None,
        timeout: float | None = None,
        determinism: Fences = "strict",
        validate_calls: bool = True,
        folder: str | os.PathLike[str] = ".",
    ) -> None:
        self._found = locate_system(system, suite, Path(folder))
        plan = empty_plan(
            self._found,
            nodes=nodes,
            seed=seed,
            variant=variant,
            mutants=tuple(filter(None, mutants.split("+")) if isinstance(mutants, str) else mutants),
            settings=settings or {},
            timeout=timeout,
            determinism=determinism,
        )
        self._variant = self.system.variant(variant, plan.mutants)
        self._actions: Mapping[str, Action] = actions_of(self.system.variant(variant), replace(plan, seed=0))
        self._validates_calls = validate_calls and bool(self._actions)
        self._client_numbers: dict[Hashable, int] = {}
        self._last_calls: dict[Hashable, StartedCall] = {}
        self._places: dict[Hashable, str] = {}
        self._checks: list[ScriptCheck] = []
        if planner := planner_of(self.system):
            self._driver = start_service(planner, plan, has_timeout=timeout is not None)
            assert self._driver.processes is not None
            weakref.finalize(self, self._driver.processes.abort)
            track(self)
        else:
            self._driver = Driver(plan, self.system)
            self._step().boot()

    def _step(self) -> Driver:
        """Return the driver for a step of the test."""
        track(self)
        return self._driver

    # --- calls

    def call(
        self, action: str, *arguments: Any, at: str | None = None, client: Hashable = None, timeout: float | None = None
    ) -> Any:
        """Make a call, run the cluster until it is done, and return its result. The arguments are those of `start`.

        Raises:
            Refused: The call definitely had no effect.
            OutcomeUnknown: The call timed out or ended in doubt. It may have taken effect, or may still.
        """
        return self.start(action, *arguments, at=at, client=client, timeout=timeout).result()

    def start(
        self, action: str, *arguments: Any, at: str | None = None, client: Hashable = None, timeout: float | None = None
    ) -> StartedCall:
        """Begin a call and return at once, so that it overlaps the following steps.

        Args:
            action: One of `actions`.
            arguments: The key, if the action has one, and then its argument.
            at: The node beside which the client is. The client asks it first, and is on its side of every partition.
                Default: where a named client was before. Otherwise the client chooses a node and reaches all of them.
            client: A name for the client, which keeps its session from call to call. Default: one client for each value
                of `at`, and further ones while it is busy.
            timeout: The timeout of this call, in seconds.
        """
        key, argument = self._bind(action, arguments)
        timeout_ns = 0 if timeout is None else to_timeout_ns(timeout)
        if not isinstance(client, str | int | None):
            raise UsageError(f'client must be a name such as "ann", or a number; got {client!r}')
        node = self._places.get(client, "") if at is None else self._name(at)
        if not node and self.system.clients_pinned:  # its claims assume that a client stays with one node
            node = self.nodes[0]
        if not node and (targets := targets_of(self.system)):
            node = targets[0]
        name = self._idle_client(node) if client is None else client
        if self._is_busy(name):
            raise UsageError(
                f"the client {client!r} is still waiting for {self._last_calls[name]}; "
                "wait for that call, or use another client"
            )
        return self._invoke(name, PlannedOperation(0, 0, action, key, argument, node, timeout_ns))

    def _invoke(self, name: Hashable, operation: PlannedOperation) -> StartedCall:
        """Begin an operation as the client with this name."""
        is_new = name not in self._client_numbers
        if self._driver.processes and is_new and len(self._client_numbers) == SCRIPT_CLIENTS_MAX:
            raise UsageError(f"a service can have {SCRIPT_CLIENTS_MAX} clients; wait for a call, and reuse its client")
        operation = replace(operation, client=self._client_numbers.setdefault(name, len(self._client_numbers)))
        call = self._last_calls[name] = StartedCall(operation, self._wait_for)
        self._places[name] = operation.node
        self._step().invoke(operation, call.complete)
        return call

    def _perform(self, operation: PlannedOperation) -> StartedCall:
        """Perform an operation of the ending, which already has the number of its client."""
        call = StartedCall(operation, self._wait_for)
        self._step().invoke(operation, call.complete)
        return call.wait()

    def _bind(self, action: str, arguments: tuple[Any, ...]) -> tuple[Any, Any]:
        values = freeze_all(arguments)
        if not isinstance(action, str):
            raise UsageError(f'a call begins with the name of an action, such as "get"; got {action!r}')
        if self._validates_calls:
            return bind_call(self._actions, action, values)
        key, argument, *others = [*values, None, None]
        if len(others) > 2:
            raise UsageError("a call takes at most a key and an argument; put several values in a list")
        return key, argument

    def _is_busy(self, client: Hashable) -> bool:
        return client in self._last_calls and not self._last_calls[client].done

    def _idle_client(self, node: str) -> Hashable:
        number = 0
        while self._is_busy((node, number)):
            number += 1
        return node, number

    def _wait_for(self, call: StartedCall) -> None:
        self._step().advance(NEVER_NS, lambda: call.done)

    # --- faults

    def partition(self, *sides: str | Collection[str], **fields: Any) -> InjectedFault:
        """Cut the links between sides, until `heal`. Earlier partitions stay in place.

        Args:
            sides: Each is a node or a list of nodes. The remaining nodes form one more side.
            fields: `one_way=True` cuts only the messages from the first side, `messages` only those of some kinds, and
                `mode="hold"` delivers them after the heal. `cut=["n1>n2"]` names directed links in place of sides.
                A kind is the name of a message class in snake case. The error for an unknown one, such as "?", lists them.
        """
        return self.inject("partition", *sides, **fields)

    def inject(self, kind: str, *nodes: str | Collection[str], **fields: Any) -> InjectedFault:
        """Begin a fault of any kind, as in `inject("loss", "n1", rate=0.5)`. It lasts until `heal`.

        The fault "restart" of a service needs no `heal`: each node gets SIGTERM, and starts again once it has exited.

        Args:
            kind: A kind from `upheld list faults`.
            nodes: The affected nodes, or the sides of a partition. Default: all nodes.
            fields: The fields of `Fault` that this kind uses, with `amount` in seconds in place of `amount_ns`.
        """
        groups = [self._names([each]) for each in nodes]
        if kind == RESTART:
            fields = {**restart_defaults(self.system, self._driver.plan), **fields}
        fault = build_fault(kind, groups, fields, self.nodes, self._variant)
        if kind == RESTART and groups:
            self._require("send SIGTERM to", groups, self.running)
        number = self._step().begin_fault(fault)
        if kind == RESTART:
            self._step().end_fault(number)
        return InjectedFault(number, fault)

    def heal(self, *faults: InjectedFault) -> None:
        """End these faults, or else all but crashes and pauses, which `restart` and `resume` end."""
        active = self._driver.active
        for each in faults:
            if not isinstance(each, InjectedFault):
                raise UsageError(f"heal takes no argument, or faults that partition or inject returned; got {each!r}")
        numbers = [each.number for each in faults]
        for number in numbers or [number for number in active if active[number].fault not in STOPPING_FAULTS]:
            if number in active:
                self._step().end_fault(number)

    def crash(self, *nodes: str | Collection[str], cause: CrashCause = "") -> None:
        """Crash running nodes. They lose their memory and their unsynced writes, and stay down until `restart`.

        Args:
            nodes: The nodes.
            cause: Only for a service. "kill", the default, ends the process, which closes its connections. "halt" stops
                the machine, so peers hear nothing. Only "power-loss" also loses the unsynced writes.
        """
        fields = {"cause": cause} if cause else {}
        for name in self._require("crash", nodes, self.running):
            self.inject("crash", name, **fields)

    def restart(self, *nodes: str | Collection[str]) -> None:
        """Start crashed nodes again, from what is on their disks. Default: all of them."""
        for name in self._require("restart", nodes, self.crashed) if nodes else self.crashed:
            if not self._faults_of(name, "crash"):  # an exception or a disk fault has stopped it
                self.inject("crash", name)
            self._end_faults(name, "crash")

    def pause(self, *nodes: str | Collection[str]) -> None:
        """Freeze running nodes until `resume`, as a long garbage collection does. Their messages and timers wait."""
        for name in self._require("pause", nodes, [each for each in self.running if each not in self.paused]):
            self.inject("pause", name)

    def resume(self, *nodes: str | Collection[str]) -> None:
        """Let paused nodes go on. Default: all of them."""
        for name in self._require("resume", nodes, self.paused) if nodes else self.paused:
            self._end_faults(name, "pause")

    def _faults_of(self, name: str, kind: str) -> list[int]:
        return [number for number, each in self._driver.active.items() if each.fault == kind and name in each.nodes]

    def _end_faults(self, name: str, kind: str) -> None:
        for number in self._faults_of(name, kind):
            others = [each for each in self._driver.active[number].nodes if each != name]
            if others:
                raise UsageError(f"one {kind} from inject() affects {name} and {others[0]}; pass that fault to heal()")
            self._step().end_fault(number)

    def _require(self, verb: str, nodes: Iterable[Any], eligible: Collection[str]) -> tuple[str, ...]:
        """Return the names of the nodes, after checking that there are some and that all are `eligible`."""
        names = self._names(nodes)
        choices = f"you can {verb} {', '.join(eligible)}" if eligible else f"there is no node to {verb}"
        if not names:
            raise UsageError(f"{verb} needs a node; {choices}")
        for name in names:
            if name not in eligible:
                raise UsageError(f"cannot {verb} {name}, which is {self._state_of(name)}; {choices}")
        return names

    def _state_of(self, name: str) -> str:
        if name in self.crashed:
            return "crashed"
        return "paused" if name in self.paused else "running"

    def _names(self, nodes: Iterable[Any]) -> tuple[str, ...]:
        """Return the names in a mix of nodes and collections of nodes. A set is sorted, because its order varies."""
        names: list[str] = []
        for each in nodes:
            if isinstance(each, set | frozenset):
                names += sorted(map(self._name, each))
            else:
                names += map(self._name, each if isinstance(each, list | tuple) else [each])
        return tuple(dict.fromkeys(names))

    def _name(self, node: object) -> str:
        name = self.leader if node == LEADER else node
        if name is None:
            raise UsageError("there is no leader now; wait for one with cluster.run_until(lambda: cluster.leader)")
        if isinstance(name, str):
            name = resolve_alias(name, self._variant.node_names)
        if not isinstance(name, str) or name not in self.nodes:
            raise UsageError(f"there is no node {name!r}; the nodes are {', '.join(self.nodes)}")
        return name

    # --- time

    @property
    def now(self) -> float:
        """The virtual time in seconds. Each call and fault adds about a nanosecond."""
        return self._driver.now / SECOND

    def sleep(self, seconds: float) -> None:
        """Run the cluster for this long."""
        self._step().advance(self._driver.now + to_ns(seconds, "the time to sleep"))

    def run_until(self, condition: Callable[[], T], within: float = 10) -> T:
        """Run the cluster until `condition()` returns a true value, and return that value.

        The condition is tested now and after each event. It may read nodes and make calls.

        Raises:
            TimeoutError: It did not hold within this many seconds.
        """
        if not callable(condition):
            raise UsageError(f"the condition must be a function, as in lambda: cluster.leader; got {condition!r}")
        deadline_ns = self._driver.now + to_ns(within, "within")
        value = condition()

        def holds() -> bool:
            nonlocal value
            value = condition()
            return bool(value)

        if not value:
            self._step().advance(deadline_ns, holds)
        if not value and not holds():
            raise TimeoutError(f"the condition did not hold within {within} simulated seconds")
        return value

    # --- observing

    @property
    def system(self) -> System:
        """The system under test."""
        return self._found.system

    @property
    def actions(self) -> dict[str, str]:
        """An example call of each action that the system's workloads use."""
        return {name: action.example for name, action in self._actions.items()}

    @property
    def nodes(self) -> list[str]:
        """The names of the nodes: n1, n2, ..., or those that a service gives them. `n1` always means the first."""
        return [name for name, machine in self._driver.machines.items() if not machine.is_removed]

    @property
    def running(self) -> list[str]:
        """The nodes that are not crashed, including paused ones."""
        return [name for name in self.nodes if self._driver.machines[name].incarnation.alive]

    @property
    def crashed(self) -> list[str]:
        """The nodes that are down."""
        return [name for name in self.nodes if not self._driver.machines[name].incarnation.alive]

    @property
    def paused(self) -> list[str]:
        """The nodes that are paused."""
        return [name for name in self.nodes if self._faults_of(name, "pause")]

    @property
    def leader(self) -> str | None:
        """The node that last recorded the note `leads`. None if there is none, or it has crashed or entered a later term."""
        return self._driver.leader

    def node(self, name: str) -> Any:
        """Return the Python object of a running node. Only read it: a change would not be part of the plan."""
        name = self._name(name)
        if self._driver.processes:
            raise UsageError(
                f"{name} is a process, so it has no object here; make a call, or give the service an `invariant`"
            )
        if name in self.crashed:
            raise UsageError(f"{name} is crashed, so it has no state in memory; restart it first")
        code = self._driver.machines[name].incarnation.code
        code = code.wrapped if isinstance(code, SlowedCode) else code
        return getattr(code, "core", code) if self._variant.layer else code

    @property
    def history(self) -> History:
        """The calls and faults so far."""
        return self._driver.evidence.history

    @property
    def trace(self) -> Trace:
        """The notes that the nodes have recorded so far."""
        return self._driver.evidence.trace

    @property
    def plan(self) -> Plan:
        """The steps so far. `run_plan(cluster.plan, cluster.system)` has the same history."""
        plan = self._driver.plan
        assert plan.script is not None
        return replace(plan, script=replace(plan.script, checks=tuple(self._checks)))

    # --- checking and saving

    def finish(self) -> None:
        """End the run as a campaign does, so that `check` can decide convergence and durability.

        End all faults, restart the crashed nodes, wait for the started calls and the system's recovery time, and read each
        updated key at each node. A read that fails raises nothing. After another fault or update, finish again.

        A service with `must_recover` then gets each kind of write on the key "upheld_probe", if it is a map. Its
        failed calls are repeated until they succeed, or show that it does not recover.

        A service with `always` or `eventually` and no model gets each action on that key, in place of the reads.
        These functions are called last.
        """
        driver = self._step()
        for number in list(driver.active):
            driver.end_fault(number)
        if any(each.shutdown for each in driver.machines.values()):
            driver.advance(NEVER_NS, lambda: not any(each.shutdown for each in driver.machines.values()))
        self.restart()
        driver.begin_phase("heal")
        driver.advance(driver.now + ending_of(driver.plan, self.system).heal_ns)
        driver.finish_operations()
        driver.begin_phase("quiet")
        ending = ending_of(driver.plan, self.system)
        driver.advance(driver.now + ending.quiet_ns)
        driver.begin_phase("final")
        # A read that is cut off before the recovery bound would say nothing about the node.
        timeout_ns = max(ending.plan.client_timeout_ns, ending.quiet_ns)
        readers = list(self._final_readers().items())
        if len(readers) == 1:  # the checkers of convergence need two final reads to compare
            readers *= 2
        for read in ending.plan_reads(without_final_writes(driver.evidence, self.system).history):
            driver.advance(driver.now + read.at_ns)
            for client, node in readers:
                self._read_with_retries(client, replace(read, node=node, timeout_ns=timeout_ns))
        for attempts in ending.plan_attempts():
            for attempt in attempts:
                if self._perform(replace(attempt, timeout_ns=timeout_ns)).outcome == "ok":
                    break
        self._repeat_failed_calls()
        if writes := ending.plan_writes():
            for write in writes:
                self._perform(replace(write, timeout_ns=timeout_ns))
            self._repeat_failed_calls()
        driver.observe()

    def _repeat_failed_calls(self) -> None:
        driver = self._driver
        for _ in range(EXTENSIONS_MAX):
            retries = plan_retries(driver.plan, driver.evidence, self._found.registry)
            if not retries:
                return
            for retry in retries:
                driver.advance(retry.at_ns)
                self._perform(retry)

    def _final_readers(self) -> dict[Hashable, str]:
        """Return a client for each node and all that wrote, with their places. A session must see its own writes."""
        readers = {self._idle_client(node): node for node in targets_of(self.system) or self.nodes}
        writers = {each.client for each in self._driver.plan.operations if writes_of(each)}
        for client, number in self._client_numbers.items():
            if number in writers:
                readers[client] = self._places[client]
        return readers

    def _read_with_retries(self, client: Hashable, read: PlannedOperation) -> None:
        for _ in range(ATTEMPTS):
            if self._invoke(client, read).wait().outcome == "ok":
                return

    def check(self, *names: str, model: str = "") -> ClusterCheckResult:
        """Wait for the started calls, and check the run so far. Use it as in `assert cluster.check()`.

        The result is upheld only if each name is, and if no node has raised an exception.

        Args:
            names: Consistency models such as "linearizable", or claims of the system. Default: its safety claims
                and, after `finish`, those about convergence, durability and recovery, and a service's `always` and
                `eventually`.
            model: The name of the object model for a consistency model. Default: the system's own, or an inferred one.
        """
        if not all(isinstance(each, str) for each in (*names, model)):
            raise UsageError(
                'check takes names, as in check("linearizable", model="kv"); '
                "for a model or checker of your own, pass it cluster.history"
            )
        for name in names:
            require_unambiguous(name)
        driver = self._step()
        driver.finish_operations()  # a result that is still under way could refute the run
        check = ScriptCheck(driver.now, names or ("",), model)
        result = check_script(driver.plan, driver.evidence, self._found.registry, check.names, model)
        self._checks.append(check)
        return result

    def save(self, store: str | os.PathLike[str] | None = None) -> Path:
        """Save the run for `upheld show`, `report` and `replay`, with the checks made so far, and return its folder.

        Args:
            store: The folder of saved runs. Default: the variable UPHELD_STORE, or `runs`.
        """
        with sharing_servers():
            return save_script(self.plan, self.history, self._found, Store(store_root(store)))

    def close(self) -> None:
        """End the processes of a service, whose run can then still be checked and saved. Other systems have none.

        Under pytest, the process from which they were forked stays for later tests, until the session ends.
        """
        if self._driver.processes:
            # The plugin can end only the fork servers of its own thread.
            is_in_test = is_tracking() and threading.current_thread() is threading.main_thread()
            self._driver.processes.close(keeps_server=is_in_test)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()
        if isinstance(error, Exception) and not is_tracking():
            error.add_note(save_failure(self))

    def __repr__(self) -> str:
        return f"<SimulatedCluster {self.system.name} at {self.now:g} s>"


def save_failure(cluster: SimulatedCluster, store: Path | None = None, shell_folder: Path | None = None) -> str:
    """Save the run of a failed test, and return the commands that open it, or the reason why it cannot be saved."""
    return save_and_describe(lambda: cluster.save(store), cluster._found, shell_folder)  # noqa: SLF001
