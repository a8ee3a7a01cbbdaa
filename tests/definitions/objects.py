"""Sequential specifications of the built-in objects, each with a small alphabet of operations. Nothing here uses upheld.

A specification is a function from a state and an operation to every possible pair of the next state and the answer.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

NOTHING = ...
"""No argument, no recorded result, or the answer of an update that is only acknowledged."""


class Op(NamedTuple):
    """An operation with its outcome.

    Attributes:
        flaw: "unclear" if the result of an update does not say whether it took effect, "unknown" if it reports
            success in a form that the model lacks, or "ill-typed" if the object never returns such a value.
        process: The client, if the object depends on it.
    """

    action: str
    argument: Any = NOTHING
    result: Any = NOTHING
    outcome: str = "ok"
    key: Any = None
    flaw: str = ""
    process: str | None = None


class Object(NamedTuple):
    """An object, and the operations from which its histories are built.

    Attributes:
        updates: The actions that may change the state.
        acknowledged: Those of them whose result need not depend on the state.
        header: The initial value in the header of a history.
        part: Returns the independent part of the state that an operation concerns, or None for all of it.
    """

    step: Callable
    start: Any
    alphabet: list[Op]
    updates: tuple[str, ...]
    acknowledged: tuple[str, ...] = ()
    header: Any = NOTHING
    part: Callable = lambda op: op.key


def ok(action, argument, *results, **fields):
    return [Op(action, argument, result, **fields) for result in results]


def unanswered(action, argument, **fields):
    return [Op(action, argument, outcome=outcome, **fields) for outcome in ("info", "fail")]


def pending(action, argument=NOTHING, **fields):
    return [Op(action, argument, outcome="info", **fields)]


def read(action, *results, **fields):
    return ok(action, NOTHING, *results, **fields)


# --- registers and maps


def cell(value, op):
    match op.action:
        case "read" | "get":
            yield value, value
        case "write" | "put" | "set":
            yield op.argument, NOTHING
        case "append":
            yield (value or "") + op.argument, NOTHING
        case "delete":
            yield None, value is not None
        case "cas":
            old, new = op.argument
            yield (new, True) if value == old else (value, False)


def lossy_cell(value, op):
    yield from cell(value, op)
    yield from cell(None, op)


def cache_of_one(entry, op):
    if op.action == "put":
        yield {op.key: op.argument}, NOTHING
    else:
        yield entry, entry.get(op.key)


def versioned_cell(state, op):
    value, version = state
    if op.action == "get":
        yield state, {"value": value, "version": version}
    elif op.action == "delete":
        yield (None, 0), {"deleted": int(value is not None)}
    elif op.argument.get("if_version", version) == version:
        yield (op.argument["value"], version + 1), {"version": version + 1}
    else:
        yield state, {"succeeded": False}


def store_with_revision(state, op):
    value, revision = state
    if op.action == "get":
        yield state, {"value": value, "revision": revision}
    elif op.action == "put":
        yield (op.argument["value"], revision + 1), {"revision": revision + 1}
    else:
        deleted = int(value is not None)
        yield (None, revision + deleted), {"deleted": deleted, "revision": revision + deleted}


def transactional(values, op):
    values = dict(values)
    answer = []
    for kind, key, value in op.argument:
        if kind == "w":
            values[key] = value
        elif kind == "append":
            values[key] = [*values.get(key, []), value]
        answer.append([kind, key, values.get(key) if kind == "r" else value])
    yield values, answer


def transactions(write, *reads_of_x):
    """Return an alphabet in which `write` changes x and y. `reads_of_x` are its values after the first write and both."""
    first, both = reads_of_x
    read_x, read_y = ["r", "x", None], ["r", "y", None]
    write_both = [[write, "x", 1], [write, "y", 1]]
    update = [read_x, [write, "x", 2]]
    return [
        *ok("txn", write_both, write_both),
        *unanswered("txn", write_both),
        *ok("txn", update, update, [["r", "x", first], [write, "x", 2]]),
        *ok("txn", [read_x], [read_x], [["r", "x", both]]),
        *ok("txn", [read_x, read_y], [["r", "x", first], read_y], [["r", "x", first], ["r", "y", first]]),
        *ok("txn", [read_x], "unavailable", flaw="ill-typed"),
    ]


# --- collections


def element_set(elements, op):
    match op.action:
        case "add":
            yield elements | {op.argument}, op.argument not in elements
        case "remove":
            yield elements - {op.argument}, op.argument in elements
        case "contains":
            yield elements, op.argument in elements
        case "read":
            yield elements, sorted(elements)


def multiset(counts, op):
    count = counts.get(op.argument, 0)
    if op.action == "add":
        yield {**counts, op.argument: count + 1}, count + 1
    elif op.action == "remove":
        yield ({**counts, op.argument: count - 1}, True) if count else (counts, False)
    else:
        yield counts, count


def container(removable):
    """Return the specification of a container. `removable` gives the positions of the elements that may come next."""

    def step(elements, op):
        if op.action in {"enqueue", "push"}:
            yield [*elements, op.argument], NOTHING
        elif not elements:
            yield elements, None
        else:
            for at in removable(elements):
                yield elements if op.action == "peek" else elements[:at] + elements[at + 1 :], elements[at]

    return step


queue = container(lambda _: [0])


def queue_of_one(elements, op):
    if op.action != "enqueue":
        yield from queue(elements, op)
    else:
        yield (elements, False) if elements else ([op.argument], True)


def blocking_queue_of_one(elements, op):
    is_blocked = {"enqueue": bool(elements), "dequeue": not elements, "peek": False}[op.action]
    if not is_blocked:
        yield from queue(elements, op)


def deque(elements, op):
    match op.action:
        case "push_front":
            yield [op.argument, *elements], NOTHING
        case "push_back":
            yield [*elements, op.argument], NOTHING
        case "pop_front":
            yield elements[1:], elements[0] if elements else None
        case "pop_back":
            yield elements[:-1], elements[-1] if elements else None


def container_of(step, add="enqueue", take="dequeue", header=NOTHING):
    alphabet = [
        *ok(add, 2, NOTHING),
        *ok(add, 1, "OK"),
        *unanswered(add, 1),
        *read(take, None, 1, 2),
        *pending(take),
        *read("peek", 1),
    ]
    return Object(step, [], alphabet, (add, take), (add,), header)


def log(entries, op):
    if op.action == "append":
        yield [*entries, op.argument], len(entries)
    else:
        yield entries, entries[op.argument] if op.argument < len(entries) else None


# --- numbers


def counter(total, op):
    after = total + op.argument if op.action == "add" else total
    yield after, after


def bank(balances, op):
    if op.action == "read":
        yield balances, balances
        return
    source, target, amount = op.argument.values()
    if balances[source] < amount:
        yield balances, False
    else:
        yield {source: balances[source] - amount, target: balances[target] + amount}, True


def id_generator(issued, _op):
    for new in ("a", 1, True, "1"):
        if repr(new) not in issued:
            yield issued | {repr(new)}, new


# --- locks


def permits(count):
    def step(taken, op):
        after = taken + 1 if op.action == "acquire" else taken - 1
        yield (after, True) if 0 <= after <= count else (taken, False)

    return step


def owned_lock(holds_max):
    """Return the specification of a lock whose state lists its holder once for each hold."""

    def step(holds, op):
        is_free_or_own = holds[:1] in ([], [op.process])
        if op.action == "acquire" and is_free_or_own and len(holds) < holds_max:
            yield [*holds, op.process], True
        elif op.action == "release" and is_free_or_own and holds:
            yield holds[1:], True
        else:
            yield holds, False

    return step


def fenced_lock(state, op):
    holds, token = state
    for after, succeeded in owned_lock(99)(holds, op):
        if op.action == "release" or not succeeded:
            yield (after, token), succeeded
        else:
            yield from (((after, new), new) for new in ([token] if holds else range(token + 1, 6)))


LOCK_ACTIONS = ("acquire", "release")
ANONYMOUS_LOCK = [
    *read("acquire", NOTHING, False, 1),
    *unanswered("acquire", NOTHING),
    *read("release", True, 0),
    *pending("release"),
    *read("acquire", "busy", flaw="unclear"),
]


def owned_lock_operations(first, second, other):
    """Return an alphabet in which the acquires of p return `first` or `second`, and those of q `other` or false."""
    return [
        *read("acquire", first, second, process="p"),
        *read("acquire", other, False, process="q"),
        *unanswered("acquire", NOTHING, process="p"),
        *read("release", True, process="p"),
        *read("release", True, False, process="q"),
        *pending("release", process="p"),
    ]


TRANSFER = {"from": "a", "to": "b", "amount": 2}
RW_REGISTERS = Object(transactional, {}, transactions("w", 1, 2), ("txn",))

OBJECTS = {
    "register": Object(
        cell,
        None,
        [
            *ok("write", 1, NOTHING),
            *ok("write", 2, 2, "OK"),
            *unanswered("write", 1),
            *ok("write", 2, False, flaw="unclear"),
            *read("read", None, 1, 2),
            *read("read", True, flaw="ill-typed"),
        ],
        ("write",),
        ("write",),
    ),
    "cas-register": Object(
        cell,
        None,
        [
            *ok("write", 1, True),
            *pending("write", 1),
            *ok("cas", [1, 2], True, False),
            *ok("cas", [None, 1], [None, 1]),
            *unanswered("cas", [None, 2]),
            *ok("cas", [1, 2], "conflict", flaw="unclear"),
            *read("read", None, 1, 2),
        ],
        ("write", "cas"),
        ("write",),
    ),
    "kv": Object(
        cell,
        None,
        [
            *ok("put", "a", "OK", key="x"),
            *unanswered("put", "a", key="x"),
            *ok("append", "b", NOTHING, key="x"),
            *ok("cas", ["a", "b"], True, key="x"),
            *read("delete", True, 1, 0, False, key="x"),
            *read("get", None, "a", "ab", key="x"),
        ],
        ("put", "append", "cas", "delete"),
        ("put", "append", "delete"),
    ),
    "lossy-map": Object(
        lossy_cell,
        None,
        [
            *ok("set", "a", NOTHING, key="x"),
            *ok("set", "b", "STORED", key="x"),
            *unanswered("set", "a", key="x"),
            *read("delete", NOTHING, True, key="x"),
            *read("get", None, "a", key="x"),
        ],
        ("set", "delete"),
        ("set", "delete"),
    ),
    "lru-cache": Object(
        cache_of_one,
        {},
        [
            *ok("put", 1, NOTHING, key="x"),
            *ok("put", 2, "OK", key="y"),
            *unanswered("put", 2, key="x"),
            *read("get", None, 1, 2, key="x"),
            *read("get", 2, key="y"),
        ],
        ("put",),
        ("put",),
        header=1,
    ),
    "versioned-register": Object(
        versioned_cell,
        (None, 0),
        [
            *ok("put", {"value": "a"}, {"version": 1}, {"version": 2}, key="x"),
            *ok("put", {"value": "b", "if_version": 1}, {"version": 2}, {"succeeded": False}, key="x"),
            *unanswered("put", {"value": "a"}, key="x"),
            *read("delete", {"deleted": 1}, key="x"),
            *read("get", {"value": None, "version": 0}, {"value": "a", "version": 1}, key="x"),
            *read("delete", 1, key="x", flaw="unknown"),
        ],
        ("put", "delete"),
    ),
    "versioned-kv": Object(
        store_with_revision,
        (None, 1),
        [
            *ok("put", {"value": "a"}, {"revision": 2}, {"revision": 3}, key="x"),
            *unanswered("put", {"value": "a"}, key="x"),
            *read("delete", {"deleted": 1, "revision": 3}, {"deleted": 0, "revision": 1}, key="x"),
            *read("get", {"value": None, "revision": 1}, {"value": "a", "revision": 2}, key="x"),
            *read("delete", 1, key="x", flaw="unknown"),
        ],
        ("put", "delete"),
        header=1,
    ),
    "multi-register": RW_REGISTERS,
    "rw-register": RW_REGISTERS,
    "list-append": Object(transactional, {}, transactions("append", [1], [1, 2]), ("txn",)),
    "set": Object(
        element_set,
        frozenset(),
        [
            *ok("add", "a", NOTHING, True, False, 1),
            *ok("add", "b", True),
            *unanswered("add", "a"),
            *ok("remove", "a", True, 0),
            *ok("contains", "a", True, 0),
            *read("read", [], ["a"]),
            *read("read", "unavailable", flaw="ill-typed"),
        ],
        ("add", "remove"),
        ("add", "remove"),
        part=lambda op: None if op.action == "read" else op.argument,
    ),
    "multiset": Object(
        multiset,
        {},
        [
            *ok("add", "a", NOTHING, 1),
            *unanswered("add", "a"),
            *ok("remove", "a", True, False),
            *ok("count", "a", 0, 1, 2),
            *ok("count", "a", True, flaw="ill-typed"),
        ],
        ("add", "remove"),
        ("add",),
    ),
    "queue": container_of(queue),
    "stack": container_of(container(lambda elements: [len(elements) - 1]), "push", "pop"),
    "bag": container_of(container(lambda elements: range(len(elements)))),
    "priority-queue": container_of(container(lambda elements: [elements.index(min(elements))])),
    "relaxed-queue": container_of(container(lambda elements: range(len(elements[:2]))), header=2),
    "blocking-queue": container_of(blocking_queue_of_one, header=1),
    "bounded-queue": Object(
        queue_of_one,
        [],
        [
            *ok("enqueue", "a", True, False),
            *ok("enqueue", "b", NOTHING),
            *unanswered("enqueue", "a"),
            *ok("enqueue", "a", "full", flaw="unclear"),
            *read("dequeue", None, "a", "b"),
        ],
        ("enqueue", "dequeue"),
        header=1,
    ),
    "deque": Object(
        deque,
        [],
        [
            *ok("push_front", 1, NOTHING),
            *ok("push_back", 2, True),
            *unanswered("push_back", 1),
            *read("pop_front", None, 1, 2),
            *read("pop_back", 1, 2),
        ],
        ("push_front", "push_back", "pop_front", "pop_back"),
        ("push_front", "push_back"),
    ),
    "log": Object(
        log,
        [],
        [
            *ok("append", "a", 0, 1),
            *ok("append", 1, 1),
            *unanswered("append", "a"),
            *ok("read", 0, None, "a"),
            *ok("read", 1, 1),
            *ok("append", "a", False, flaw="ill-typed"),
        ],
        ("append",),
    ),
    "counter": Object(
        counter,
        0,
        [
            *ok("add", 1, NOTHING),
            *ok("add", 2, 1),
            *ok("add", -1, "OK"),
            *unanswered("add", 1),
            *read("read", 0, 1, 2),
            *read("read", True, flaw="ill-typed"),
        ],
        ("add",),
        ("add",),
    ),
    "bank": Object(
        bank,
        {"a": 3, "b": 0},
        [
            *ok("transfer", TRANSFER, NOTHING, False),
            *unanswered("transfer", TRANSFER),
            *ok("transfer", TRANSFER, "insufficient funds", flaw="unclear"),
            *read("read", {"a": 3, "b": 0}, {"a": 1, "b": 2}, {"a": 1, "b": 0}, {"a": 3}),
        ],
        ("transfer",),
        header={"a": 3, "b": 0},
    ),
    "unique-ids": Object(
        id_generator,
        frozenset(),
        [
            *read("generate", "a", 1, True, "1"),
            *unanswered("generate", NOTHING),
            *read("generate", None, flaw="ill-typed"),
        ],
        (),
    ),
    "mutex": Object(permits(1), 0, ANONYMOUS_LOCK, LOCK_ACTIONS),
    "semaphore": Object(permits(2), 0, ANONYMOUS_LOCK, LOCK_ACTIONS, header=2),
    "owned-mutex": Object(owned_lock(1), [], owned_lock_operations(True, False, True), LOCK_ACTIONS),
    "reentrant-mutex": Object(owned_lock(99), [], owned_lock_operations(True, False, True), LOCK_ACTIONS),
    "fenced-mutex": Object(fenced_lock, ([], 0), owned_lock_operations(1, 2, 1), LOCK_ACTIONS),
}
"""The specification of each built-in model, by name."""
