"""Small CRDTs in other styles than the references, as adapters: correct ones, and ones with realistic bugs."""

import json
import os
import threading
import uuid
from fractions import Fraction
from random import random
from time import time_ns

from upheld.conformance import CounterAdapter, ListAdapter, MapAdapter, RegisterAdapter, SetAdapter, TextAdapter

# --- correct


class SummingCounter(CounterAdapter):
    duplicates = False

    def create(self, replica):
        self.total = 0

    def add(self, amount):
        self.apply(amount)
        return amount

    def apply(self, update):
        self.total += update

    def value(self):
        return float(self.total)


class CounterThatRaisesAtThree(SummingCounter):
    def apply(self, update):
        if self.total == 3:
            raise OverflowError("too large")
        super().apply(update)


class SessionCounter(CounterAdapter):
    """Counts from zero in each session, so it needs a new id after a restart. A delta is the entries that differ."""

    grow_only = fresh_ids = True

    def create(self, replica):
        self.counts, self.own = {}, 0

    def add(self, amount):
        self.counts[self.replica] = self.own = self.own + amount

    def version(self):
        return self.counts

    def export(self, since):
        return {name: count for name, count in self.counts.items() if count > (since or {}).get(name, 0)}

    def apply(self, update):
        self.counts |= {name: max(count, self.counts.get(name, 0)) for name, count in update.items()}

    def value(self):
        return sum(self.counts.values())

    def save(self):
        return self.counts

    load = apply


class TaggedSet(SetAdapter):
    delivery, duplicates, policy = "causal", False, "add-wins"

    def create(self, replica):
        self.tagged = set()

    def add(self, element):
        return self.local(({(element, uuid.uuid4())}, set()))

    def remove(self, element):
        return self.local((set(), {each for each in self.tagged if each[0] == element}))

    def local(self, update):
        self.apply(update)
        return update

    def apply(self, update):
        self.tagged = (self.tagged | update[0]) - update[1]

    def value(self):
        return {element for element, _ in self.tagged}


class TwoPhaseSet(SetAdapter):
    policy = "two-phase"

    def create(self, replica):
        self.added = self.removed = frozenset()

    def add(self, element):
        self.added |= {element}

    def remove(self, element):
        self.removed |= {element}

    def merge(self, other):
        self.added, self.removed = self.added | other.added, self.removed | other.removed

    def run_transaction(self, edits):
        for method, element in edits:
            getattr(self, method)(element)

    def value(self):
        return self.added - self.removed


class ClockRegister(RegisterAdapter):
    def create(self, replica):
        self.name, self.latest = uuid.uuid4().hex, (0, "", None)

    def write(self, value):
        self.latest = (max(time_ns() // 10**9, self.latest[0] + 1), self.name, value)

    def merge(self, other):
        self.latest = max(self.latest, other.latest)

    def value(self):
        return self.latest[2]


class SiblingMap(MapAdapter):
    """Relies on FIFO order: a replica's latest entry for a key replaces its earlier one."""

    multi_value, delivery, duplicates = True, "fifo", False

    def create(self, replica):
        self.entries, self.dead = {}, set()

    def put(self, key, value):
        update = (self.replica, key, value, {*self.dead, *self.value().get(key, ())})
        self.apply(update)
        return update

    def delete(self, key):
        return self.put(key, None)

    def apply(self, update):
        origin, key, value, dead = update
        self.entries[origin, key] = value
        self.dead |= dead

    def value(self):
        live = [
            (key, value) for (_, key), value in self.entries.items() if value is not None and value not in self.dead
        ]
        return {key: [value for other, value in live if other == key] for key, _ in live}


class FractionList(ListAdapter):
    repeats = False

    def create(self, replica):
        self.places, self.deleted = {}, set()

    def insert(self, index, elements):
        bounds = [Fraction(0), *(self.places[each] for each in self.value()), Fraction(1)]
        low, high = bounds[index : index + 2]
        for element in elements:
            self.places[element] = low = low + (high - low) * Fraction(0.25 + random() / 2)

    def delete(self, index, count):
        self.deleted.update(self.value()[index : index + count])

    def merge(self, other):
        self.places |= other.places
        self.deleted |= other.deleted

    def value(self):
        return sorted(self.places.keys() - self.deleted, key=self.places.get)


class NativeText(TextAdapter):
    """An RGA like a native one: it cannot be copied, counts UTF-16 units, holds updates back and does not save them."""

    index_unit = "utf-16"

    def create(self, replica):
        self.lock, self.cells, self.log, self.waiting = threading.Lock(), [], [], []

    def visible(self):
        return [cell for cell in self.cells if cell[1]]

    def position(self, index):
        return len(self.value().encode("utf-16-le")[: 2 * index].decode("utf-16-le"))

    def insert(self, index, text):
        left = self.visible()[self.position(index) - 1][0] if index else None
        operations = []
        for time, character in enumerate(text, 1 + max((cell[0][0] for cell in self.cells), default=0)):
            operations.append([left, left := [time, self.replica], character])
        return self.local(operations)

    def delete(self, index, count):
        cells = self.visible()[self.position(index) : self.position(index + count)]
        return self.local([[name, None, ""] for name, _ in cells])

    def run_transaction(self, edits):
        updates = [getattr(self, method)(*arguments) for method, *arguments in edits]
        return os.urandom(4) + json.dumps([each for update in updates for each in json.loads(update[4:])]).encode()

    def local(self, operations):
        self.apply(update := os.urandom(4) + json.dumps(operations).encode())
        return update

    def apply(self, update):
        self.waiting += json.loads(update[4:])
        while ready := [each for each in self.waiting if each[0] in [None, *(cell[0] for cell in self.cells)]]:
            self.waiting = [each for each in self.waiting if each not in ready]
            for operation in ready:
                if operation not in self.log:
                    self.integrate(*operation)

    def integrate(self, target, name, character):
        self.log.append([target, name, character])
        at = -1 if target is None else [cell[0] for cell in self.cells].index(target)
        if name is None:
            self.cells[at][1] = ""
            return
        at += 1
        while at < len(self.cells) and self.cells[at][0] > name:
            at += 1
        self.cells.insert(at, [name, character])

    def value(self):
        return "".join(character for _, character in self.cells)

    def save(self):
        return json.dumps([self.cells, self.log])

    def load(self, saved):
        self.cells, self.log = json.loads(saved)


class NanosecondMap(MapAdapter):
    """Trusts the clock to order writes, so only concurrent ones may have equal readings."""

    repeats = True

    def create(self, replica):
        self.rows = {}

    def put(self, key, value):
        self.rows[key] = (self.stamp(), value)

    def stamp(self):
        return time_ns(), self.replica

    def delete(self, key):
        self.put(key, None)

    def merge(self, other):
        for key, row in other.rows.items():
            if key not in self.rows or self.is_newer(row[0], self.rows[key][0]):
                self.rows[key] = row

    def is_newer(self, stamp, other):
        return stamp > other

    def value(self):
        return {key: value for key, (_, value) in self.rows.items() if value is not None}


class MillisecondRegister(RegisterAdapter):
    """Breaks a tie by value, so a write may lose against an earlier one of the same millisecond."""

    def create(self, replica):
        self.latest = (0, 0, None)

    def write(self, value):
        self.latest = max(self.latest, (time_ns() // 10**6, self.replica, value))

    def merge(self, other):
        self.latest = max(self.latest, other.latest)

    def value(self):
        return self.latest[2]


class CounterIndexedById(CounterAdapter):
    """Relies on consecutive ids."""

    grow_only = True

    def create(self, replica):
        self.counts = [0] * 4

    def add(self, amount):
        self.counts[self.replica - 1] += amount

    def merge(self, other):
        self.counts = list(map(max, self.counts, other.counts))

    def value(self):
        return sum(self.counts)


class SetWithoutPolicy(TaggedSet):
    policy = ""


# --- wrong, or promising too much


class CounterWithDuplicates(SummingCounter):
    duplicates = True


class CounterThatRejectsDecrements(CounterWithDuplicates):
    def apply(self, update):
        self.decrements = getattr(self, "decrements", 0) + (update < 0)
        if self.decrements > 2:
            raise ValueError("too many decrements")
        super().apply(update)


class CounterWithOldIds(SessionCounter):
    fresh_ids = False


class SetInAnyOrder(TaggedSet):
    delivery = "any"


class SetSaidToBeRemoveWins(TaggedSet):
    policy = "remove-wins"


class SetThatLosesLaterAdds(TwoPhaseSet):
    policy = ""


class TwoPhaseSetSaidToBeAddWins(TwoPhaseSet):
    policy = "add-wins"


class SetThatNeverRemoves(SetThatLosesLaterAdds):
    def value(self):
        self.shown = {*getattr(self, "shown", ()), *super().value()}
        return self.shown


class MapInAnyOrder(SiblingMap):
    delivery = "any"


class RegisterWithTies(ClockRegister):
    def merge(self, other):
        self.latest = max(self.latest, other.latest, key=lambda latest: latest[0])


class RegisterThatKeepsTheFirstOfATie(MillisecondRegister):
    def merge(self, other):
        self.latest = max(self.latest, other.latest, key=lambda latest: latest[:2])


class MapWithoutTieBreaker(NanosecondMap):
    def stamp(self):
        return time_ns()


class MapThatSkipsEqualValues(NanosecondMap):
    def merge(self, other):
        for key, row in other.rows.items():
            if key not in self.rows or (row[0] > self.rows[key][0] and (row[1] is None or row[1] != self.rows[key][1])):
                self.rows[key] = row


class MapThatNeedsUniqueValues(SiblingMap):
    repeats = True


class MapThatDeletesByPrefix(NanosecondMap):
    def delete(self, key):
        for each in list(self.rows):
            if each.startswith(key):
                super().delete(each)


class SetWithoutEmptyElement(TaggedSet):
    def value(self):
        return filter(None, super().value())


class CounterThatOrdersIdsAsText(SessionCounter):
    """Sends the counts without their ids, in the order of the ids as text, and assigns them in numeric order."""

    fresh_ids = restarts = False
    sparse_ids = True

    def export(self, since):
        return dict(zip(sorted(self.counts), (self.counts[name] for name in sorted(self.counts, key=str)), strict=True))


class ListThatNeedsUniqueElements(FractionList):
    repeats = True


class TextThatMergesEqualInsertions(NativeText):
    """Takes insertions of one character at one place for the same insertion."""

    def value(self):
        origins = {tuple(name): (str(target), character) for target, name, character in self.log if name}
        first = {origin: name for name, origin in sorted(origins.items())}
        return "".join(character for name, character in self.cells if first[origins[tuple(name)]] == tuple(name))


class TextThatSendsPartOfATransaction(NativeText):
    def run_transaction(self, edits):
        return [getattr(self, method)(*arguments) for method, *arguments in edits][-1]


class ListThatInterleaves(FractionList):
    no_interleaving = True


class ListThatForgetsDeletes(FractionList):
    def save(self):
        return self.places

    def load(self, saved):
        self.places = saved


class TextThatInterleavesBackward(NativeText):
    no_interleaving = "both"


class TextThatCountsUnitsAsCharacters(NativeText):
    def position(self, index):
        return min(index, len(self.value()))


class TextThatDropsEarlyDeletes(NativeText):
    def apply(self, update):
        super().apply(update)
        self.waiting = [each for each in self.waiting if each[1]]


class TextThatPanics(NativeText):
    def integrate(self, target, name, character):
        if name and target and name[1] != self.replica and [target, None, ""] in self.log:
            raise type("PanicException", (BaseException,), {})(f"no origin in block {id(self):#x}")
        super().integrate(target, name, character)


class VectorSet(SetAdapter):
    """An add-wins set that has a version vector in place of tombstones."""

    def create(self, replica):
        self.seen, self.tags = {}, set()

    def add(self, element):
        self.remove(element)
        self.seen[self.replica] = self.seen.get(self.replica, 0) + 1
        self.tags.add((element, self.replica, self.seen[self.replica]))

    def remove(self, element):
        self.tags = {tag for tag in self.tags if tag[0] != element}

    def value(self):
        return {tag[0] for tag in self.tags}

    def has_removed(self, tag):
        return tag not in self.tags and tag[2] <= self.seen.get(tag[1], 0)

    def merge(self, other):
        self.tags = {tag for tag in self.tags | other.tags if not (self.has_removed(tag) or other.has_removed(tag))}
        self.seen = {each: max(self.seen.get(each, 0), other.seen.get(each, 0)) for each in self.seen | other.seen}


class SetThatRevivesOldTags(VectorSet):
    def has_removed(self, tag):
        return tag[0] not in self.value() and super().has_removed(tag)
