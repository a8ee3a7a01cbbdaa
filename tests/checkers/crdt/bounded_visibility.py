"""What a CRDT library may show if updates arrive in any order, by brute force over the sets that may be visible.

The definitions work on plain sets of edits, and share no code with the checkers.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from itertools import combinations, pairwise, permutations, product
from typing import Any


@dataclass(eq=False)
class View:
    """A value, the edits that must and may be visible to it, and the earlier views of its replica since it started."""

    value: Any
    received: frozenset
    lower: frozenset
    upper: frozenset
    earlier: list

    @property
    def uncertain(self):
        return self.upper - self.lower


@dataclass(eq=False)
class Step:
    action: str
    key: Any
    argument: Any
    before: View
    after: View | None = None


@dataclass
class Replica:
    made: set = field(default_factory=set)
    received: set = field(default_factory=set)
    offered: set = field(default_factory=set)
    views: list = field(default_factory=list)

    def view(self, value):
        lower = set(self.made)
        while ready := {each for each in self.received - lower if each.before.upper <= lower}:
            lower |= ready
        known = self.made | self.received | self.offered
        upper = known.union(*(each.before.upper for each in known))
        return View(value, frozenset(self.made | self.received), frozenset(lower), frozenset(upper), list(self.views))


class Record:
    """The edits and views in the notes of a `Cluster`."""

    def __init__(self, notes):
        self.views = []
        replicas, steps = {}, {}
        editing = None
        for note in notes:
            if note.kind in {"start", "restart"}:
                replicas[note.node] = Replica()
            replica = replicas[note.node]
            if note.kind == "received":
                replica.received.update(map(steps.get, note.facts[0]))
                replica.offered.update(map(steps.get, note.facts[1]))
            elif note.kind == "edited":
                editing = steps[note.facts[0]] = Step(*note.facts[1:], replica.views[-1])
                replica.made.add(editing)
            elif note.kind == "value":
                replica.views.append(replica.view(note.facts[0]))
                self.views.append(replica.views[-1])
                if editing:
                    editing.after = self.views[-1]
                editing = None
        self.steps = list(steps.values())
        self.final = [each.views[-1] for each in replicas.values()]


def subsets(items):
    return ({*each} for size in range(len(items) + 1) for each in combinations(items, size))


def only(action, steps):
    return {each for each in steps if each.action == action}


class Definition:
    """The four properties of one kind of CRDT. Each method returns whether the record has the property."""

    def __init__(self, record, policy=""):
        self.record = record
        self.steps = record.steps
        self.views = record.views
        self.policy = policy

    def meaning(self, value):
        return value

    def converges(self):
        pairs = [(a, b) for a, b in combinations(self.views, 2) if a.lower == a.upper == b.lower == b.upper]
        if len({(each.received, each.upper) for each in self.record.final}) == 1:
            pairs += pairwise(self.record.final)
        return all(self.meaning(one.value) == self.meaning(other.value) for one, other in pairs)

    def is_exactly_once(self):
        return all(map(self.is_possible, self.views))

    def has_local_effects(self):
        return all(map(self.has_effect, self.steps))

    def matches_kind(self):
        return self.is_exactly_once() and self.resolves_conflicts()

    def resolves_conflicts(self):
        return True


class Sums(Definition):
    def is_possible(self, view):
        return any(view.value == sum(x.argument for x in view.lower | extra) for extra in subsets(view.uncertain))

    def has_effect(self, step):
        released = step.after.value - step.before.value - step.argument
        return any(released == sum(each.argument for each in extra) for extra in subsets(step.before.uncertain))


# --- sets: a rule says whether an element is present, given its visible adds and removes and what each had seen


def add_wins(adds, removes, saw):
    return any(all(add not in saw(each) for each in removes) for add in adds)


def remove_wins(adds, removes, saw):
    return any(removes <= saw(add) for add in adds)


def unseen_remove_wins(adds, removes, saw):
    return bool(adds) and all(any(each in saw(add) for add in adds) for each in removes)


def two_phase(adds, removes, _):
    return bool(adds) and not removes


class Sets(Definition):
    def meaning(self, value):
        return sorted(value)

    def bounds(self, view, element):
        own = {each for each in self.steps if each.argument == element}
        if self.policy == "grow-only":
            own = only("add", own)
        return view.lower & own, view.upper & own

    def elements(self):
        return {each.argument for each in self.steps}.union(*(each.value for each in self.views))

    def is_possible(self, view):
        for element in self.elements():
            lower, upper = self.bounds(view, element)
            if element in view.value:
                is_allowed = add_wins(only("add", upper), only("remove", lower), lambda each: each.before.lower)
            else:
                is_allowed = lower != upper or not lower or bool(only("remove", lower))
            if not is_allowed:
                return False
        return len({*view.value}) == len(view.value)

    def has_effect(self, step):
        expected = {*step.before.value}
        if step.action == "add":
            expected.add(step.argument)
        elif self.policy != "grow-only":
            expected.discard(step.argument)
        held = step.before.uncertain
        may_vanish = {each.argument for each in held}
        is_removed = (
            only("remove", self.bounds(step.before, step.argument)[1]) and step.argument not in step.before.value
        )
        if is_removed and self.policy in {"", "two-phase"}:
            may_vanish.add(step.argument)
        found = {*step.after.value}
        is_explained = found - expected <= {x.argument for x in only("add", held)} and expected - found <= may_vanish
        if len(found) < len(step.after.value):
            return False
        return is_explained

    def resolves_conflicts(self):
        rules = {
            "add-wins": [self.follows(add_wins)],
            "remove-wins": [self.follows(remove_wins), self.follows(unseen_remove_wins)],
            "two-phase": [self.follows(two_phase)],
            "last-writer-wins": [self.has_order],
            "grow-only": [lambda _: True],
        }
        if self.policy:
            candidates = rules[self.policy]
        else:
            others = (rule for name in ("remove-wins", "two-phase", "last-writer-wins") for rule in rules[name])
            candidates = [self.follows(add_wins, self.discards_redundant_adds), *others]
        return any(all(map(rule, self.elements())) for rule in candidates)

    def follows(self, rule, excuse=lambda *_: False):
        def allows(view, element):
            lower, upper = self.bounds(view, element)
            # Each rule is monotonic in what the adds saw, and in what the removes saw, so the extremes are enough.
            for extra, generous in product(subsets(upper - lower), subsets(("add", "remove"))):

                def saw(step, generous=generous):
                    return step.before.upper if step.action in generous else step.before.lower

                visible = lower | extra
                if rule(only("add", visible), only("remove", visible), saw) == (element in view.value):
                    return True
            return element not in view.value and excuse(lower, upper)

        return lambda element: all(allows(view, element) for view in self.views)

    @staticmethod
    def discards_redundant_adds(lower, upper):
        """An add of a present element may act as a remove."""
        removes = {each for each in upper if each.action == "remove" or each.argument in each.before.value}
        return not add_wins(lower - removes, removes, lambda each: each.before.upper)

    def has_order(self, element):
        def allows(view, order):
            lower, upper = self.bounds(view, element)
            if element not in view.value and lower != upper:
                return True
            choices = (lower | extra for extra in subsets(upper - lower))
            lasts = (max(visible, key=order.index).action if visible else "remove" for visible in choices)
            return ("add" if element in view.value else "remove") in lasts

        own = [each for each in self.steps if each.argument == element]
        orders = (x for x in permutations(own) if not any(b in a.before.lower for a, b in combinations(x, 2)))
        return any(all(allows(view, order) for view in self.views) for order in orders)


class Writes(Definition):
    """Registers and maps whose values are unique."""

    def __init__(self, record, policy="", *, is_map, has_siblings):
        super().__init__(record, policy)
        self.is_map = is_map
        self.has_siblings = has_siblings
        self.writers = {(each.key, each.argument): each for each in self.steps if each.action != "delete"}

    def meaning(self, value):
        """Return the (key, value) pairs."""
        items = value.items() if self.is_map else [(None, value)]
        return Counter(
            (key, x) for key, each in items for x in (each if self.has_siblings else [each]) if x is not None
        )

    def shown(self, view):
        return {self.writers[each] for each in self.meaning(view.value) if each in self.writers}

    def is_written_once(self, view):
        return len(self.shown(view)) == self.meaning(view.value).total()

    def ever_shown(self, view):
        return {step for each in (*view.earlier, view) for step in self.shown(each)}

    def replaced(self, step):
        return {each for each in self.shown(step.before) if each.key == step.key}

    def superseded(self, step):
        return self.replaced(step) | {each for each in step.before.lower if each.key == step.key}

    def is_possible(self, view):
        shown = self.shown(view)
        visible = view.lower | self.ever_shown(view)
        gone = set().union(*map(self.superseded, view.lower), *map(self.replaced, self.ever_shown(view)))
        if not self.is_written_once(view) or not shown <= view.upper - gone:
            return False
        explained = shown | (view.upper - visible) | (only("delete", view.upper) - gone)
        return {each.key for each in visible if each.action != "delete"} <= {each.key for each in explained}

    def has_effect(self, step):
        expected = Counter({each: n for each, n in self.meaning(step.before.value).items() if each[0] != step.key})
        expected.update([(step.key, step.argument)] if step.action != "delete" else [])
        if expected == self.meaning(step.after.value):
            return True
        wanted = {self.writers[each] for each in expected if each in self.writers}
        held = step.before.uncertain - self.shown(step.before)
        shown = self.shown(step.after)
        is_explained = shown - wanted <= held and {x.key for x in wanted - shown} <= {x.key for x in held}
        return is_explained and self.is_written_once(step.after)

    def hidden(self, view):
        """Return the visible writes that the view lacks, although no edit can have seen them."""
        writes = {each for each in view.lower | self.ever_shown(view) if each.action != "delete"} - self.shown(view)
        return {x for x in writes if not any(x in each.before.upper and x.key == each.key for each in view.upper)}

    def resolves_conflicts(self):
        if self.has_siblings:
            return all(
                any(each.key == write.key for each in only("delete", view.upper - write.before.lower))
                for view in self.views
                for write in self.hidden(view)
            )
        writes = {*self.writers.values()}
        pairs = {(loser, winner) for winner in writes for loser in self.superseded(winner) & writes}
        for view in self.views:
            pairs.update((a, b) for a, b in product(self.hidden(view), self.shown(view)) if a.key == b.key)
        return has_total_order(pairs)


def has_total_order(pairs):
    """Return whether some order has the first item of each pair before the second."""
    while first := {one for one, _ in pairs} - {other for _, other in pairs}:
        pairs = {pair for pair in pairs if pair[0] not in first}
    return not pairs


def affected(step):
    """Return the elements that an edit of a list inserts or deletes."""
    return step.argument if step.action == "insert" else step.before.value[step.key : step.key + step.argument]


def edited(step):
    before = step.before.value
    if step.action == "insert":
        return before[: step.key] + step.argument + before[step.key :]
    return before[: step.key] + before[step.key + step.argument :]


def elements_of(action, steps):
    return {element for each in only(action, steps) for element in affected(each)}


class Lists(Definition):
    """Lists and text whose elements are unique."""

    def is_possible(self, view):
        shown = {*view.value}
        seen = {element for each in view.earlier for element in each.value}
        vanished = seen - {*view.earlier[-1].value} if view.earlier else set()
        allowed = elements_of("insert", view.upper) - elements_of("delete", view.lower) - vanished
        required = (elements_of("insert", view.lower) | seen) - elements_of("delete", view.upper)
        return required <= shown <= allowed and len(shown) == len(view.value)

    def has_effect(self, step):
        expected, found = edited(step), step.after.value
        if expected == found:
            return True
        known = elements_of("insert", self.steps)
        may_appear = elements_of("insert", step.before.uncertain) - {*step.before.value}
        may_vanish = elements_of("delete", step.before.uncertain)
        return (
            len({*found} & known) == len(found)
            and {*found} - {*expected} <= may_appear
            and {*expected} & known - {*found} <= may_vanish
            and [x for x in found if x in expected] == [x for x in expected if x in found]
        )

    def resolves_conflicts(self):
        pairs = {pair for view in self.views for pair in combinations(view.value, 2)}
        if self.policy == "weak":
            return self.has_local_effects() and not any(pair[::-1] in pairs for pair in pairs)
        return self.has_local_effects() and has_total_order(pairs)


# --- if equal values were written, a value does not identify its edit


def are_repeated_writes_possible(definition, view):
    for key, value in definition.meaning(view.value):
        writers = {each for each in view.upper if (each.key, each.argument) == (key, value)}
        if not writers.difference(*(each.before.lower for each in view.lower if each.key == key)):
            return False
    return True


def are_repeated_elements_possible(_, view):
    def count(action, steps):
        return Counter(element for each in only(action, steps) for element in affected(each))

    least = count("insert", view.lower) - count("delete", view.upper)
    return least <= Counter(view.value) <= count("insert", view.upper)
