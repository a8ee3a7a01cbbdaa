"""An adapter for the suite `crdt-counter` whose updates overwrite each other."""

from upheld.conformance import CounterAdapter


class Counter(CounterAdapter):
    duplicates = False

    def create(self, replica):
        self.total = 0

    def add(self, amount):
        self.total += amount
        return self.total

    def apply(self, update):
        self.total = update

    def value(self):
        return self.total
