"""Turns the workload of a model into planned operations."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count, cycle, product
from operator import attrgetter
from typing import Any, Final

from msgspec.structs import replace

from ....histories.event import Kind
from ....histories.values import Map, freeze
from ....impl.node import MS
from ....specs.model import Call, Model, acknowledgements, is_by_process
from ....specs.workloads import Attempt, Client, Workload, workload_for
from ....specs.workloads.cell_calls import OVERWRITES
from ....specs.workloads.cells import SHARED_KEYS, CellWorkload, TransactionWorkload, calls_for
from ....specs.workloads.containers import BlockingQueueWorkload, ContainerWorkload, LogWorkload
from ....specs.workloads.isolation import IsolationWorkload
from ....specs.workloads.locks import LockWorkload
from ....specs.workloads.planning import PlannedOpening
from ....specs.workloads.totals import CounterWorkload, SetWorkload
from ...plan import LAST, Plan, PlannedOperation
from ...probes import plan_probes
from ...randomness import SeededRng, stream
from ...system import Stage
from ...workloads import spread
from .turns import Request

FINAL_ATTEMPTS: Final = 3
"""How often each final read is made at least. An attempt may fail on a connection that a fault broke."""

NEW_READERS_MAX: Final = 16
"""The most clients that are started only for the final reads. Each is a process."""

STEPS_AFTER_HEAL: Final = 2

ARGUMENT_MAX: Final = 9
"""The largest argument of a call without a model."""

FINAL_WRITE_STEPS: Final = 40
"""The number of steps of a workload from which the final writes are taken."""

STEP_DRAWS_MAX: Final = 20
"""How many steps of a workload are drawn to find one that writes, or one that does not."""

RECENT_WRITES: Final = 3
"""The number of latest writes among which a timed read chooses the one to look for."""

FIRST_PROBE_VALUE: Final = 1_000_001
"""Larger than the values of the random operations."""

SCRIPT_PROBE_KEY: Final = "upheld_probe"
"""A key that no script is expected to use."""

FINAL_READS_MAX: Final = 500
"""A limit for workloads that read until they see a certain result."""

CLOSE_WITH_A_WRITE: Final = (
    ContainerWorkload,
    CounterWorkload,
    IsolationWorkload,
    LogWorkload,
    SetWorkload,
    TransactionWorkload,
)
"""The workloads whose `closing` has a write that no state refuses, once the final reads are over."""


class _Collector(Client):
    """A client that collects calls, and makes up their outcomes with `answer`. Its unique numbers exceed `offset`."""

    def __init__(
        self, number: int, clients: int, rng: SeededRng, answer: Callable[[Call], Attempt], offset: int = 0
    ) -> None:
        super().__init__(number, clients, rng.below)
        self._answer = answer
        self._offset = offset

    def unique(self) -> int:
        return self._offset + super().unique()

    def perform(self, call: Call) -> Attempt:
        self.attempts.append(self._answer(call))
        return self.attempts[-1]


def _plannable_workload(model: Model[Any], actions: frozenset[str]) -> Workload:
    workload = workload_for(model, actions)
    if isinstance(workload, BlockingQueueWorkload):  # its steps depend on results
        return ContainerWorkload(model, actions)
    return workload


def allows_retries(workload: Workload) -> bool:
    """Return whether a plan may have writes that are skipped.

    The final reads of a container or a log grow with each planned write, and a lock needs a release after each success.
    """
    return not isinstance(workload, ContainerWorkload | LockWorkload | LogWorkload)


def draw_operations(
    model: Model[Any],
    actions: frozenset[str],
    stage: Stage,
    rng: SeededRng,
    moments: Sequence[int],
    *,
    has_final_writes: bool = False,
    compares_nodes: bool = False,
    opening: PlannedOpening | None = None,
    requests: Sequence[Request] = (),
    given: Sequence[PlannedOperation] = (),
) -> list[PlannedOperation]:
    """Return the operations and final reads of a run. `stage.intensity` counts steps, each of one or a few calls.

    There is a step for each of the `requests`. Without any, half of the steps are close to one of the `moments` or to a
    time that all clients share, so that operations overlap each other and the faults however long the run is. The calls
    of `opening` are not included, but the final reads cover them, and the steps write other values. The `given`
    calls take the place of all steps.

    With `compares_nodes`, the final reads at each node have a new client. An older one may be bound to another node, or
    hide a stale replica by what it remembers.
    """
    workload = _plannable_workload(model, actions)
    # Races need contention, and losses many keys.
    has_one_key = not requests and type(workload) is CellWorkload and rng.happens(1, 2)

    def answer(call: Call) -> Attempt:
        call = replace(call, key=SHARED_KEYS[0]) if has_one_key and call.key else call
        return Attempt(call, Kind.INFO, Map(LAST)) if isinstance(workload, CellWorkload) else Attempt(call, Kind.INFO)

    offset = opening.last_number if opening else 0
    if given:
        offset = FIRST_PROBE_VALUE // 2
    clients = [_Collector(number, stage.clients, rng, answer, offset) for number in range(stage.clients)]
    if given:
        planned = list(given)
    elif requests:
        planned = _draw_requested_steps(workload, clients, requests)
    else:
        planned = _draw_random_steps(workload, clients, stage, rng, moments)
    attempts = [attempt for client in clients for attempt in client.attempts]
    attempts += [Attempt(Call(action=each.action, key=each.key, argument=each.argument), Kind.INFO) for each in given]
    if opening:
        attempts += [Attempt(each.call, Kind.INFO) for each in opening.calls]
    planned = [each for each in planned if each.at_ns <= stage.quiet_ns]
    if isinstance(workload_for(model, actions), BlockingQueueWorkload):
        planned += _refill(workload, clients[0], stage)
    final_reads = _final_reads(workload, attempts, stage, rng, has_new_clients=compares_nodes)
    if opening and isinstance(workload, CellWorkload) and not compares_nodes:
        final_reads = _until_first_success(final_reads, planned)
    planned += list(final_reads)
    return planned + _final_writes(workload, clients[0], stage) if has_final_writes else planned


def _until_first_success(
    final_reads: Iterable[PlannedOperation], steps: Sequence[PlannedOperation]
) -> Iterator[PlannedOperation]:
    """Let one success end the reads of each key that no step uses. Those of the opening would double a run's cost."""
    used = {each.key for each in steps}
    first = 1 + max((each.attempt_of for each in steps), default=0)
    numbers: dict[object, int] = {}
    for each in final_reads:
        if each.key in used or each.key is None:
            yield each
        else:
            yield replace(each, attempt_of=numbers.setdefault(each.key, first + len(numbers)))


def _draw_random_steps(
    workload: Workload, clients: Sequence[_Collector], stage: Stage, rng: SeededRng, moments: Sequence[int]
) -> list[PlannedOperation]:
    nodes = [stage.nodes if rng.happens(2, 3) else (rng.choice(stage.nodes),) for _ in clients]
    starts = _draw_starts(stage, rng, moments)
    hold_ns = (stage.heal_ns - stage.begin_ns) // stage.intensity
    planned: list[PlannedOperation] = []
    for at_ns, number in starts:
        if isinstance(workload, LockWorkload):
            planned += _lock_step(workload, number, at_ns, rng.below(1 + hold_ns), rng.choice(nodes[number]))
            continue
        first = len(clients[number].attempts)
        workload.step(clients[number])
        planned += [
            plan_call(number, at_ns, each.call, rng.choice(nodes[number])) for each in clients[number].attempts[first:]
        ]
    return planned


def _draw_requested_steps(
    workload: Workload, clients: Sequence[_Collector], requests: Sequence[Request]
) -> list[PlannedOperation]:
    """Return the operations for the requests. A read looks for a recent write of its subject, if the model allows."""
    brief_ns = min(each.timeout_ns for each in requests)
    if isinstance(workload, LockWorkload):  # a lock that is held through an outage may rightly expire
        return list(_requested_lock_steps(workload, requests, brief_ns // 2))
    has_reads = type(workload).reads_of is not Workload.reads_of
    reads: defaultdict[int, list[Call]] = defaultdict(list)
    planned: list[PlannedOperation] = []
    # Retries are usually skipped. They are drawn last, so that no other step depends on them.
    for request in sorted(requests, key=attrgetter("is_retry")):
        client = clients[request.client]
        if not isinstance(workload, TransactionWorkload):  # a transaction needs several keys
            client.round_key = f"k{request.subject}"
        if reads[request.subject] and not request.is_write:
            calls = [client.choice(reads[request.subject][-RECENT_WRITES:])]
        else:
            must_write = request.is_write or _is_drained(workload, planned)
            calls = _draw_step(workload, client, is_write=must_write, is_plain=request.is_plain)
        for call in calls:
            is_write = call.action in workload.write_actions
            is_preparation = request.is_write and not is_write
            operation = plan_call(request.client, request.at_ns, call, request.node)
            # A first attempt that begins with a read is always made, so that it can race with those at other nodes.
            if is_write and (len(calls) == 1 or request.is_retry):
                operation = replace(operation, attempt_of=request.attempt_of)
            planned.append(replace(operation, timeout_ns=brief_ns if is_preparation else request.timeout_ns))
            if is_write and has_reads:
                reads[request.subject] += workload.reads_of(call)
    return planned


def _is_drained(workload: Workload, planned: Sequence[PlannedOperation]) -> bool:
    """Return whether these operations may leave a container empty, so that a removal would show little, or block."""
    if not isinstance(workload, ContainerWorkload):
        return False
    additions = sum(each.action in workload.write_actions for each in planned)
    return additions <= len(planned) - additions


def _requested_lock_steps(workload: Workload, requests: Sequence[Request], hold_ns: int) -> Iterator[PlannedOperation]:
    """Yield a step for each request whose client holds nothing. A holder would wait for itself, and keep the lock."""
    released_ns: dict[int, int] = {}
    for request in requests:
        if request.at_ns >= released_ns.get(request.client, 0):
            released_ns[request.client] = request.at_ns + hold_ns
            for each in _lock_step(workload, request.client, request.at_ns, hold_ns, request.node):
                yield replace(each, timeout_ns=request.timeout_ns)


def _draw_step(workload: Workload, client: _Collector, *, is_write: bool, is_plain: bool) -> list[Call]:
    """Return a step up to its last write, or one without a write. If the workload has no such step, return any.

    With `is_plain`, first look for a step that begins by writing a value.
    """
    first = len(client.attempts)
    estimates = vars(workload).copy()
    plain_draws = STEP_DRAWS_MAX if is_plain else 0
    for number in range(plain_draws + STEP_DRAWS_MAX):
        del client.attempts[first:]
        vars(workload).update(estimates)  # a discarded append must not count toward the length of a log
        workload.step(client)
        attempts = client.attempts[first:]
        has_write = any(map(workload.may_have_written, attempts))
        # A write that needs a read first, as a `cas` does, often misses its moment.
        is_late = has_write and not workload.may_have_written(attempts[0])
        if number < plain_draws and has_write and (is_late or attempts[0].call.argument is None):
            continue
        if has_write == is_write and not (is_late and client.below(3)):
            break
    while has_write and not workload.may_have_written(attempts[-1]):
        attempts.pop()
    return [each.call for each in attempts]


def postpone_to_requests(
    operations: Sequence[PlannedOperation], requests: Sequence[Request], heal_ns: int, is_patient: Callable[[str], bool]
) -> list[PlannedOperation]:
    """Postpone each operation of the fault phase to the next request. The first one there gets the request's timeout.

    The operations of a user's workload may depend on each other, so they keep their order, clients and nodes.
    """
    times_ns = [each.at_ns for each in requests if each.at_ns < heal_ns]
    timeouts_ns = {(each.at_ns, each.node): each.timeout_ns for each in requests}
    planned = sorted(operations, key=attrgetter("at_ns"))
    for index, operation in enumerate(planned):
        if operation.at_ns <= times_ns[-1]:
            at_ns = times_ns[bisect_left(times_ns, operation.at_ns)]
            timeout_ns = operation.timeout_ns
            if not timeout_ns and not is_patient(operation.action):
                timeout_ns = timeouts_ns.pop((at_ns, operation.node), 0)
            planned[index] = replace(operation, at_ns=at_ns, timeout_ns=timeout_ns)
    return planned


def draw_calls(
    actions: frozenset[str], stage: Stage, rng: SeededRng, moments: Sequence[int], *, ends_at_success: bool = False
) -> list[PlannedOperation]:
    """Return the operations of a service without a model. The final phase tries each action on each node.

    With `ends_at_success`, each of these ends at its first success, because `eventually` must wait for its effects.
    """

    def draw(client: int, at_ns: int, action: str, node: str) -> PlannedOperation:
        return PlannedOperation(client, at_ns, action, rng.choice(SHARED_KEYS), rng.between(1, ARGUMENT_MAX), node)

    names = sorted(actions)
    starts = _draw_starts(stage, rng, moments)
    planned = [draw(client, at_ns, rng.choice(names), rng.choice(stage.nodes)) for at_ns, client in starts]
    if not ends_at_success:
        return planned + [draw(0, stage.final_ns, *call) for call in product(names, _final_nodes(stage.nodes))]
    for number, call in enumerate(product(names, stage.nodes), 1):
        planned += [replace(draw(0, stage.final_ns, *call), attempt_of=number)] * FINAL_ATTEMPTS
    return planned


def plain_writes(workload: Workload) -> frozenset[str]:
    """Return the actions that succeed in every state, and that no final read uses."""
    writes = workload.write_actions & workload.actions & acknowledgements(workload.model).keys()
    return frozenset() if isinstance(workload, LockWorkload) else frozenset(writes)


def plan_spare_key_writes(workload: Workload, nodes: Sequence[str], first_value: int) -> list[PlannedOperation]:
    """Return each kind of write for each node on a spare key, or [] if the model has no keys or has a capacity."""
    if not isinstance(workload, CellWorkload) or "get" not in workload.model.actions or workload.size:
        return []
    values = map(calls_for(workload.model, plain_writes(workload)).value, count(first_value))
    return plan_probes(workload.actions, _final_nodes(nodes), client=0, at_ns=0, key=SCRIPT_PROBE_KEY, values=values)


def _final_writes(workload: Workload, writer: _Collector, stage: Stage) -> list[PlannedOperation]:
    """Return each kind of write for each node. They come well after the final reads, so that they hide no lost write."""
    first, writes = len(writer.attempts), plain_writes(workload)
    nodes, at_ns = _final_nodes(stage.nodes), stage.final_ns + stage.quiet_ns - stage.heal_ns
    if isinstance(workload, CellWorkload) and len(writes) > 1:  # one may need the state that another leaves
        key = "probe" if "get" in workload.model.actions else None
        values = map(calls_for(workload.model, writes).value, count(FIRST_PROBE_VALUE))
        return plan_probes(workload.actions, nodes, client=writer.number, at_ns=at_ns, key=key, values=values)
    for _ in range(FINAL_WRITE_STEPS if writes else 0):
        workload.step(writer)
    calls = [[each.call for each in writer.attempts[first:] if each.call.action == action] for action in sorted(writes)]
    return [plan_call(writer.number, at_ns, call, node) for same in calls for node, call in zip(nodes, cycle(same))]


def draw_write_probes(
    model: Model[Any], actions: frozenset[str], plan: Plan, nodes: Sequence[str], *, has_final_writes: bool
) -> list[PlannedOperation]:
    """Return the probes that show whether a service still serves writes, unless its final writes already do.

    They follow the final reads at once, and each ends at its first success, so they add little to a healthy run.
    """
    workload = _plannable_workload(model, actions)
    if has_final_writes and plain_writes(workload):
        return []
    rng = SeededRng(stream(plan.seed, "probes"))
    # The client's number offsets its values, so that they differ from those of the workload.
    writer = _Collector(FIRST_PROBE_VALUE, 1, rng, lambda call: Attempt(call, Kind.INFO))
    by_node = [_probes_at(node, workload, writer, plan.phases.final_ns) for node in [*nodes] * FINAL_ATTEMPTS]
    probes = []
    for first, *retries in zip(*by_node, strict=True):
        probes.append(replace(first, probe="first"))
        probes += [replace(each, probe="retry") for each in retries]
    return probes


def _probes_at(node: str, workload: Workload, writer: _Collector, at_ns: int) -> list[PlannedOperation]:
    """Return one attempt at each probe. There are none if the state may refuse every write."""
    if isinstance(workload, CellWorkload):
        writes = plain_writes(workload)
        unconditional = writes & {*OVERWRITES, "append"}
        if not unconditional:
            return []
        actions = writes if writes == unconditional else workload.actions  # reads show whether a condition holds
        key = SHARED_KEYS[0] if "get" in workload.model.actions else None
        values = map(calls_for(workload.model, writes).value, iter(writer.unique, None))
        probes = plan_probes(actions, [node], client=0, at_ns=at_ns, key=key, values=values)
        return probes if probes[-1].action in writes else probes[:-1]
    if not isinstance(workload, CLOSE_WITH_A_WRITE):
        return []
    if (
        isinstance(workload, ContainerWorkload)
        and workload.size
        and workload.actions <= workload.write_actions | {"peek"}
    ):
        return []  # nothing drains it, so it may be full
    writer.attempts.clear()
    workload.closing(writer)
    return [
        plan_call(0, at_ns, each.call, node) for each in writer.attempts if each.call.action in workload.write_actions
    ]


def _final_nodes(nodes: Sequence[str]) -> Sequence[str]:
    """Return the node of each attempt at a final operation."""
    return [*nodes] * -(-FINAL_ATTEMPTS // len(nodes))


def _draw_starts(stage: Stage, rng: SeededRng, moments: Sequence[int]) -> list[tuple[int, int]]:
    """Return the time and the client of each step, in order."""
    shared = [*rng.shuffled(moments)[: stage.intensity], *spread(rng, 2, stage.begin_ns, stage.heal_ns)]
    return sorted((at_ns, client) for client in range(stage.clients) for at_ns in _draw_times(stage, shared, rng))


def _draw_times(stage: Stage, shared: Sequence[int], rng: SeededRng) -> Iterator[int]:
    for at_ns in spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns):
        near_ns = rng.choice(shared) + rng.choice((-1, 0, 1)) * rng.logarithmic(1, 100) * MS
        yield min(stage.heal_ns, max(stage.begin_ns, near_ns)) if rng.happens(1, 2) else at_ns
    yield from spread(rng, STEPS_AFTER_HEAL, stage.heal_ns, (stage.heal_ns + stage.quiet_ns) // 2)


def plan_call(client: int, at_ns: int, call: Call, node: str) -> PlannedOperation:
    return PlannedOperation(client, at_ns, call.action, freeze(call.key), freeze(call.argument), node)


def _lock_step(workload: Workload, client: int, at_ns: int, hold_ns: int, node: str) -> list[PlannedOperation]:
    """Return an acquire and its release. A lock without an owner may be released only by the client that got it."""
    owner = Map({"client": client}) if is_by_process(workload.model) else None
    acquire = PlannedOperation(client, at_ns, "acquire", None, owner, node)
    release = replace(acquire, action="release", at_ns=at_ns + hold_ns, undoes="" if owner else "acquire")
    return [each for each in (acquire, release) if each.action in workload.actions]


def _refill(workload: Workload, client: _Collector, stage: Stage) -> Iterator[PlannedOperation]:
    """Yield calls that leave an element for the final reads, because none of them succeeds on an empty blocking queue."""
    for node in _final_nodes(stage.nodes):
        first = len(client.attempts)
        workload.closing(client)
        yield from (plan_call(0, stage.final_ns, each.call, node) for each in client.attempts[first:])


def _final_reads(
    workload: Workload, attempts: Sequence[Attempt], stage: Stage, rng: SeededRng, *, has_new_clients: bool
) -> Iterator[PlannedOperation]:
    """Yield each final read for every node. A container is drained as if all additions and no removals took effect."""
    nodes = _final_nodes(stage.nodes)
    if isinstance(workload, LockWorkload):
        yield from (each for node in nodes for each in _lock_step(workload, 0, stage.final_ns, 0, node))
        return
    numbers = count()
    reader = _Collector(
        0,
        1,
        rng,
        lambda call: Attempt(call, Kind.OK, -1) if next(numbers) < FINAL_READS_MAX else Attempt(call, Kind.FAIL),
    )
    workload.read_back(reader, attempts)
    reads = workload.without_redundant_reads([each.call for each in reader.attempts or attempts[-1:]])
    clients = {read: number % stage.clients for number, read in enumerate(reads)}
    for read, node in product(reads, nodes):
        new_client = stage.clients + stage.nodes.index(node) % NEW_READERS_MAX
        yield plan_call(new_client if has_new_clients else clients[read], stage.final_ns, read, node)
