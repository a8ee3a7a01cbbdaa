"""A model of a replicated store, with planted bugs. It shares no code with the checkers.

Each replica holds a set of updates, and computes its values from them. Updates arrive late, in any order and repeatedly.
Calls overlap, fail and time out. Each takes effect at one tick, and is recorded with an interval around that tick.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import groupby
from random import Random
from typing import Any, NamedTuple

from upheld import Event, Header, History, Kind, check_consistency
from upheld.histories.event import MISSING
from upheld.histories.values import freeze


class Update(NamedTuple):
    """An effect of a call. It is a delete if `value` is None. `seen` has the clocks of the updates that it replaces."""

    clock: tuple[int, int]
    key: Any
    value: Any
    seen: frozenset = frozenset()
    place: Fraction = Fraction(0)


@dataclass(eq=False)
class Call:
    """What a client records. The result of a read is a list of values, whatever its form in the history."""

    replica: int
    action: str
    key: Any
    argument: Any
    began: float
    ended: float
    outcome: Kind = Kind.OK
    result: Any = None
    is_final: bool = False

    @property
    def is_ok(self):
        return self.outcome is Kind.OK

    def precedes(self, other):
        return self.is_ok and self.ended < other.began


# --- semantics: each returns the updates of a key that are shown, given all of them in order of arrival


def everything(updates):
    return updates


def last_writer_wins(updates):
    return sorted(updates, key=lambda each: each.clock)[-1:]


def multi_value(updates):
    return [each for each in updates if not any(each.clock in other.seen for other in updates)]


def add_wins(updates):
    return last_writer_wins([each for each in multi_value(updates) if each.value is not None])


def remove_wins(updates):
    return [] if any(each.value is None for each in multi_value(updates)) else add_wins(updates)


def by_position(updates):
    return sorted(multi_value(updates), key=lambda each: each.place)


def two_phase(updates):
    """Wrong for eventual visibility, because an add after a remove is lost."""
    return [] if any(each.value is None for each in updates) else last_writer_wins(updates)


def last_arrival_wins(updates):
    return updates[-1:]


def ties_go_by_arrival(updates):
    return sorted(updates, key=lambda each: each.clock[0])[-1:]


def first_writer_wins(updates):
    return sorted(updates, key=lambda each: each.clock)[:1]


def keeps_old_siblings(updates):
    """Drops a put that replaced another, and keeps the other one."""
    return [each for each in updates if each.value is not None and each.clock[0] <= updates[0].clock[0] + 1]


BUGS = (
    "loses an update",
    "one replica misses an update",
    "resurrects",
    "applies twice",
    "applies a failed update",
    "reads from the future",
    "invents a value",
    "forgets the initial state",
    "mixes up keys",
)


class Store:
    """One run. The seed also chooses how the history is recorded.

    Attributes:
        calls: The calls, in the order in which they took effect.
        has_lost_updates: Whether the final state of a key may not follow from the updates that the clients know of.
        initial: The initial values of each key.
        is_initial_known: Whether the checker is told the initial values.
        ending: How the final reads are declared: by "phases", "marks" or "actions". Without phases, updates may be late.
    """

    read_action = "read"
    semantics: tuple = ()
    """The correct ones."""
    wrong_semantics: tuple = ()
    foreign_value: Any = 99
    late_updates_max = 3
    example: tuple = ()
    """An action, argument and value that every run begins with on the key "z", so that the data type is unambiguous."""

    def __init__(self, seed, bug=None):
        self.rng = rng = Random(f"{type(self).__name__} {seed}")
        self.bug = bug
        self.resolve = bug if callable(bug) else rng.choice(self.semantics)
        self.replicas = range(rng.choice((2, 2, 3)))
        self.keys = rng.choice(([None], ["x"], ["x", "y"]))
        self.ending = rng.choice(("phases", "phases", "marks", "marks", "actions"))
        self.names_nodes = rng.random() < 0.8
        self.overlap = rng.choice((0, 0.15, 0.4)) * self.names_nodes
        self.is_initial_known = True
        self.initial = []
        self.configure()
        self.all_keys = [*self.keys, "z"] if self.example else self.keys
        self.calls = []
        self.tick = 0
        self.log = [
            self.initial_update(key, at, value) for key in self.all_keys for at, value in enumerate(self.initial)
        ]
        self.has = [list(self.log) for _ in self.replicas]
        self.run()

    def configure(self):
        """Choose what is particular to the data type."""

    def initial_update(self, key, at, value):
        return Update((0, at), key, value)

    def run(self):
        rng = self.rng
        if self.example:
            action, argument, value = self.example
            call = self.record(0, action, "z", argument)
            replaced = self.past(call) if action == "put" else frozenset()
            self.log.append(Update((1, 0), "z", value, replaced, Fraction(1, 8)))
            self.has[0].append(self.log[-1])
            self.record(0, "read", "z", result=self.values(0, "z"))
        writers = self.replicas[: rng.choice((1, 3, 3))]
        for _ in range(rng.randint(1, 7)):
            self.update(rng.choice(writers))
            for update in rng.choices(self.log, k=rng.choice((0, 1, 5)) * bool(self.log)):
                self.deliver(rng.choice(self.replicas), update)
            while rng.random() < 0.45:
                self.read(rng.choice(self.replicas), rng.choice(self.keys))
        self.tick += 10  # all calls have ended
        self.quiet_from = self.tick
        self.tick += 10
        self.converge()
        late_updates = self.late_updates_max if self.ending != "phases" and rng.random() < 0.4 else 0
        finals = [(replica, key) for replica in self.replicas for key in self.all_keys] * (1 + bool(late_updates))
        for replica, key in rng.sample(finals, len(finals)):
            if late_updates and self.calls[-1].is_final and rng.random() < 0.3:
                late_updates -= 1
                self.update(rng.choice(self.replicas), is_late=True)
            self.read(replica, key, is_final=True)

    def deliver(self, replica, update):
        if update not in self.has[replica] or (self.bug == "applies twice" and self.rng.random() < 0.2):
            self.has[replica].append(update)

    def converge(self):
        rng = self.rng
        victims = {
            "loses an update": [each for each in self.log if each.clock[0]],
            "one replica misses an update": self.log,
            "resurrects": [each for each in self.log if each.value is None],
            "forgets the initial state": [each for each in self.log if not each.clock[0]],
        }.get(self.bug, [])
        lost = rng.sample(victims, min(len(victims), rng.choice((1, 1, 3))))
        self.has_lost_updates = bool(lost) or self.bug in {"mixes up keys", "applies a failed update"}
        affected = [rng.choice(self.replicas)] if self.bug == "one replica misses an update" else self.replicas
        for replica in self.replicas:
            for update in rng.sample(self.log, len(self.log)):
                self.deliver(replica, update)
            if replica in affected:
                self.has[replica] = [each for each in self.has[replica] if each not in lost]

    def record(self, replica, action, key, argument=None, **fields):
        rng = self.rng
        self.tick += 1
        before, after = (rng.uniform(0, 3 if rng.random() < self.overlap else 0.4) for _ in range(2))
        self.calls.append(Call(replica, action, key, argument, self.tick - before, self.tick + after, **fields))
        return self.calls[-1]

    def update(self, replica, *, is_late=False):
        rng = self.rng
        outcome = rng.choices(
            (Kind.OK, Kind.INFO, Kind.FAIL), (6, 3, 3 if self.bug == "applies a failed update" else 1)
        )[0]
        clock = 1 + max((each.clock[0] for each in self.has[replica]), default=0), len(self.calls)
        call = self.record(replica, "", rng.choice(self.keys), outcome=outcome)
        update = self.prepare(call, clock)
        is_slow = is_late and rng.random() < 0.5
        if is_slow:  # it reaches no other replica during the final reads
            call.ended += 100
        takes_effect = {Kind.OK: True, Kind.INFO: rng.random() < 0.7, Kind.FAIL: self.bug == "applies a failed update"}
        if takes_effect[outcome]:
            if self.bug == "mixes up keys" and rng.random() < 0.3:
                update = update._replace(key=rng.choice(self.keys) if len(self.keys) > 1 else update.key)
            self.log.append(update)
            for each in self.replicas if is_late and not is_slow else [replica]:
                self.has[each].append(update)

    def prepare(self, call, clock):
        """Choose the action and argument of `call`, and return its update."""
        raise NotImplementedError

    def updates(self, replica, key):
        return [each for each in self.has[replica] if each.key == key]

    def past(self, call):
        """Return the clocks of the updates that the replica of `call` has, and of those that they had seen."""
        earlier = self.updates(call.replica, call.key)
        return frozenset(each.clock for each in earlier).union(*(each.seen for each in earlier))

    def values(self, replica, key):
        return [each.value for each in self.resolve(self.updates(replica, key)) if each.value is not None]

    def read(self, replica, key, *, is_final=False):
        rng = self.rng
        call = self.record(replica, "read", key, result=self.values(replica, key), is_final=is_final)
        if not is_final and rng.random() < 0.1:
            call.outcome = rng.choice((Kind.FAIL, Kind.INFO))
        if self.bug == "reads from the future" and not is_final and self.names_nodes:
            shift = rng.uniform(0, 3)
            call.began -= shift
            call.ended -= shift
        if self.bug == "invents a value" and rng.random() < 0.2:
            call.result = [*call.result[1:], self.foreign_value]
        return call

    # --- the record

    def encode(self, values):
        """Return the result of a read as the client records it."""
        return values

    def header(self):
        return Header(initial=freeze(self.encode(self.initial))) if self.initial and self.is_initial_known else Header()

    def exchanges(self):
        """Yield each recorded call with the action, key, argument and result that the history has."""
        for call in self.calls:
            if call.action == "read":
                yield call, self.read_action, call.key, MISSING, self.encode(call.result)
            else:
                argument = MISSING if call.argument is None else call.argument
                yield call, call.action, call.key, argument, MISSING if call.result is None else call.result

    def history(self):
        timed = []
        for process, (call, action, key, argument, result) in enumerate(self.exchanges()):
            fields = {"process": process, "action": action, "key": key}
            fields["node" if self.names_nodes else "session"] = f"n{call.replica}"
            if call.is_final and self.ending == "actions":
                fields["action"] = f"final-{action}"
            elif call.is_final and self.ending == "marks":
                fields["extra"] = freeze({"final": True})
            timed.append((call.began, Event(kind=Kind.INVOKE, value=_frozen(argument), **fields)))
            timed.append(
                (call.ended, Event(kind=call.outcome, value=_frozen(result) if call.is_ok else MISSING, **fields))
            )
        phases = ("heal", "quiet", "final") if self.ending == "phases" else ()
        timed += [(self.quiet_from, Event(process="phases", kind=Kind.INFO, action=each)) for each in phases]
        timed.sort(key=lambda each: each[0])
        return History.of_events((event for _, event in timed), header=self.header())

    def check(self, history):
        return check_consistency(history, "eventual", outside="nothing" if self.is_initial_known else "start")

    def __str__(self):
        operations = (
            f"{each.began}-{each.ended} {each.node or each.session} {each}" for each in self.history().operations
        )
        return "\n".join((f"{self.ending}, initial {self.initial}, known: {self.is_initial_known}", *operations))


def _frozen(value):
    return value if value is MISSING else freeze(value)


class Counter(Store):
    semantics = (everything,)

    def configure(self):
        self.initial = self.rng.choice(([], [], [10]))
        self.amounts = self.rng.choice(((1,), (1, 2, 5), (-3, -1, 1, 2, 4)))

    def prepare(self, call, clock):
        amount = self.rng.choice(self.amounts)
        call.action, call.argument = ("subtract", -amount) if amount < 0 and clock[1] % 2 else ("add", amount)
        return Update(clock, call.key, amount)

    def encode(self, values):
        return sum(values)


class Register(Store):
    semantics = (last_writer_wins,)
    wrong_semantics = (last_arrival_wins, ties_go_by_arrival, first_writer_wins)
    write_action = "write"
    delete_share = 0.0

    def configure(self):
        self.initial = self.rng.choice(([], [], [1], [7]))
        self.is_initial_known = self.rng.random() < 0.8

    def prepare(self, call, clock):
        call.action = "delete" if self.rng.random() < self.delete_share else self.write_action
        call.argument = None if call.action == "delete" else self.rng.randint(1, 3)
        return Update(clock, call.key, call.argument, self.past(call))

    def encode(self, values):
        return values[0] if values else None


class Map(Register):
    semantics = (last_writer_wins, add_wins, remove_wins)
    wrong_semantics = (last_arrival_wins, ties_go_by_arrival, two_phase, first_writer_wins)
    read_action = "get"
    write_action = "put"
    delete_share = 0.35

    def configure(self):
        self.keys = self.rng.choice((["x"], ["x"], ["x", "y"]))
        self.is_initial_known = self.rng.random() < 0.8
        self.initial = [] if self.is_initial_known else self.rng.choice(([], [1], [7]))


class Siblings(Map):
    semantics = (multi_value,)
    wrong_semantics = (keeps_old_siblings,)
    delete_share = 0.15
    example = ("put", 1, 1)

    def encode(self, values):
        return values


class WholeMap(Map):
    """Each read returns an object with all keys. `calls` has one read for each key, all with the same interval."""

    example = ("put", 1, 1)

    def configure(self):
        self.keys = ["x", "y"][: self.rng.randint(1, 2)]
        self.initial = self.rng.choice(([], [1], [7]))

    def read(self, replica, key, *, is_final=False):
        call = super().read(replica, key, is_final=is_final)
        self.calls += [
            replace(call, key=each, result=self.values(replica, each)) for each in self.all_keys if each != key
        ]

    def header(self):
        return Header(initial=freeze({key: value for key in self.all_keys for value in self.initial} or None))

    def exchanges(self):
        yield from (each for each in super().exchanges() if each[0].action != "read")
        reads = (each for each in self.calls if each.action == "read")
        for _, group in groupby(reads, key=lambda each: each.began):
            calls = list(group)
            yield calls[0], "read", None, MISSING, {each.key: value for each in calls for value in each.result}


class Membership(Map):
    """A set that is read with `contains`, which is a map from its elements to true."""

    foreign_value = True

    def configure(self):
        self.keys = ["x", "y"][: self.rng.randint(1, 2)]
        self.initial = self.rng.choice(([], [], [True]))

    def prepare(self, call, clock):
        update = super().prepare(call, clock)
        call.argument = call.argument and True
        return update._replace(value=call.argument)

    def header(self):
        return Header(initial=tuple(self.keys)) if self.initial else Header()

    def exchanges(self):
        for call in self.calls:
            action = {"put": "add", "delete": "remove", "read": "contains"}[call.action]
            yield call, action, None, call.key, bool(call.result) if call.action == "read" else MISSING


class Set(Store):
    """Its updates are those of a map from each element to itself."""

    late_updates_max = 1  # the checker does not try every combination of late removes
    semantics = (add_wins, remove_wins, last_writer_wins)
    wrong_semantics = (last_arrival_wins, ties_go_by_arrival, two_phase, first_writer_wins)

    def configure(self):
        self.initial = self.rng.choice(([], [], [1], [1, 7]))
        self.is_initial_known = self.rng.random() < 0.75
        self.elements = self.rng.choice(((1,), (1, 2)))

    def initial_update(self, key, at, value):
        return Update((0, at), key, value, place=value)

    def prepare(self, call, clock):
        call.action = self.rng.choice(("add", "add", "remove"))
        call.argument = self.rng.choice(self.elements)
        return Update(clock, call.key, call.argument if call.action == "add" else None, self.past(call), call.argument)

    def values(self, replica, key):
        updates = self.updates(replica, key)
        values = []
        for element in dict.fromkeys(each.place for each in updates):
            own = [each for each in updates if each.place == element]
            values += [
                each.value for each in self.resolve(own) if each.value is not None for _ in range(own.count(each))
            ]
        return values


class GrowOnlySet(Set):
    """Its elements are unique and its reads sorted, as the vectorized check requires."""

    semantics = (last_writer_wins,)
    wrong_semantics = ()

    def configure(self):
        self.ending = self.rng.choice(("phases", self.ending))

    def prepare(self, call, clock):
        call.action, call.argument = "add", len(self.calls)
        return Update(clock, call.key, call.argument, place=call.argument)

    def encode(self, values):
        return sorted(values)


class List(Store):
    """A list of unique elements, with deletes by position. The seed chooses whether they return what they removed."""

    semantics = (by_position,)
    wrong_semantics = (multi_value,)  # the order of arrival
    foreign_value = "foreign"
    example = ("insert", {"index": 0, "value": "first"}, "first")

    def configure(self):
        self.keys = ["x", "y"][: self.rng.choice((1, 1, 2))]
        self.initial = self.rng.choice(([], ["p"], ["p", "q", "r"]))
        # A result with an element that no known insert explains would be set aside as unclear.
        self.names_deleted = self.rng.random() < 0.4 and self.bug not in {"applies a failed update", "mixes up keys"}

    def initial_update(self, key, at, value):
        return Update((0, at), key, value, place=Fraction(at + 1, 4))

    def prepare(self, call, clock):
        rng = self.rng
        shown = [each for each in self.resolve(self.updates(call.replica, call.key)) if each.value is not None]
        if shown and rng.random() < 0.45:
            at = rng.randrange(len(shown))
            gone = shown[at : at + rng.choice((1, 1, 2))]
            call.action, call.argument = "delete", {"index": at, "count": len(gone)}
            call.result = [each.value for each in gone] if self.names_deleted else None
            return Update(clock, call.key, None, frozenset(each.clock for each in gone))
        at = rng.randint(0, len(shown))
        low = shown[at - 1].place if at else 0
        high = shown[at].place if at < len(shown) else 1
        call.action, call.argument = "insert", {"index": at, "value": f"e{len(self.calls)}"}
        return Update(clock, call.key, call.argument["value"], place=low + (high - low) * Fraction(rng.random()))
