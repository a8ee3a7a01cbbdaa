"""A log of one node, whose state upheld saves. The mutant loses its entries in a restart."""

from upheld.conformance import MS, Implementation, LogCore


class Single(LogCore):
    reads = True

    def on_restore(self, saved):
        assert saved.vote in {None, self.context.id}
        self.term = saved.term + 1
        self.snapshot = (saved.snapshot.last_index, saved.snapshot.term, saved.snapshot.data)
        self.entries = list(saved.entries)

    def on_start(self, out):
        out.report(term=self.term, vote=self.context.id, leader=self.context.id)
        self.on_propose(None, out)

    def on_propose(self, command, out):
        self.entries.append((self.term, command))
        out.report(entries=self.entries)

    def on_tick(self, out):
        out.report(commit=self.last_index())

    def on_read(self, context, out):
        out.readable(context, self.last_index())

    def on_snapshot(self, index, data, out):
        self.entries = self.entries[index - self.snapshot[0] :]
        self.snapshot = (index, self.term, data)
        out.report(snapshot=self.snapshot)

    def last_index(self):
        return self.snapshot[0] + len(self.entries)


class Forgetful(Single):
    def on_restore(self, saved):
        super().on_restore(saved)
        self.entries = []


LOG = Implementation(Single, settings={"tick_ns": 20 * MS}, features=["snapshots"], sizes=[1], mutants=(Forgetful,))
