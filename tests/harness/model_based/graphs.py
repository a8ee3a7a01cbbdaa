"""Small specifications given as tables, and an implementation that walks them and records what it did."""

from __future__ import annotations

from random import Random

from upheld.harness.model_based.drivers.implementation import StepFailed
from upheld.harness.model_based.sources.source import Transition


class Table:
    """A source. `edges` has (state, label, target) triples, and a label is an action followed by its argument.

    The variable `shown` is the state modulo `modulus`, and `hidden` is the rest.
    """

    coverage = ()

    def __init__(self, edges, starts=(0,), modulus=10**9, recorded=()):
        self.edges, self.starts, self.modulus = list(dict.fromkeys(edges)), starts, modulus
        self.actions = sorted({label[0] for _, label, _ in self.edges})
        self.by_state = {}
        for state, label, target in self.edges:
            self.by_state.setdefault(state, []).append((label, target))
        self.recorded = {
            f"trace{number}": [self.initial()[0], *(transition(*each) for each in steps)]
            for number, steps in enumerate(recorded)
        }

    def initial(self):
        return [Transition("init", {"start": state}, state) for state in self.starts]

    def transitions(self, state):
        return [transition(*each) for each in self.by_state.get(state, ())]

    def variables(self, state):
        return {"shown": state % self.modulus, "hidden": state // self.modulus}

    def reachable(self, targets=lambda each: each):
        """Return the reachable states and edges, if `targets` selects from the targets of each label."""
        states, edges = list(self.starts), set()
        for state in states:
            for label, _ in self.by_state.get(state, ()):
                for target in targets(self.targets(state, label)):
                    edges.add((state, label, target))
                    if target not in states:
                        states.append(target)
        return set(states), edges

    def targets(self, state, label):
        return [target for each, target in self.by_state.get(state, ()) if each == label]


def transition(label, target):
    return Transition(label[0], {"value": [label[1:]]}, target)  # a list, because arguments need not be hashable


class Walker:
    """An implementation of a table. It refuses a step if `refuses(state, labels so far and this one)`."""

    def __init__(self, table, *, choose=min, refuses=lambda *_: False, reports=("shown", "hidden")):
        self.table, self.choose, self.refuses, self.reports = table, choose, refuses, reports
        self.taken, self.runs = set(), []

    def start(self, arguments):
        self.state = arguments["start"]
        self.runs.append([])
        return self.report()

    def step(self, action, arguments):
        label = action + arguments["value"][0]
        self.runs[-1].append(label)
        targets = self.table.targets(self.state, label)
        if not targets or self.refuses(self.state, self.runs[-1]):
            raise StepFailed("refused", "not now")
        target = self.choose(targets)
        self.taken.add((self.state, label, target))
        self.state = target
        return self.report()

    def report(self):
        return {name: self.table.variables(self.state)[name] for name in self.reports}

    def close(self):
        pass


def random_table(seed, *, states=12, outcomes=1, **options):
    """Return a graph that is acyclic for every third seed, in which a label has up to `outcomes` targets."""
    rng = Random(seed)
    edges = [
        (state, label, rng.randint(state + 1, states) if seed % 3 == 0 else rng.randrange(states))
        for state in range(states)
        for label in rng.sample(["a0", "a1", "a2", "b0", "b1", "c0"], rng.randint(0 if state > 2 else 2, 4))
        for _ in range(rng.randint(1, outcomes))
    ]
    return Table(edges, starts=range(rng.randint(1, 3)), **options)
