"""Adapters for the package crdts, which is operation-based."""

from crdts import CounterSet, PNCounter, ScalarClock

from upheld.conformance import CounterAdapter, CrdtAdapter


class Crdts(CrdtAdapter):
    def create(self, replica):
        self.it = self.object_type(clock=ScalarClock(uuid=b"shared"))

    def apply(self, update):
        self.it.update(update)

    def value(self):
        return self.it.read()


class PnCounter(Crdts, CounterAdapter):
    object_type = PNCounter

    def add(self, amount):
        return self.it.increase(amount) if amount > 0 else self.it.decrease(-amount)


class CounterPerReplica(Crdts, CounterAdapter):
    object_type = CounterSet

    def add(self, amount):
        return (self.it.increase if amount > 0 else self.it.decrease)(self.replica, abs(amount))
