"""Correct and faulty variations of the example for the log interface."""

from __future__ import annotations

from pathlib import Path

from upheld.conformance import MS, Implementation, LogCore
from upheld.harness.modules import import_plugin

EXAMPLE = import_plugin(str(Path(__file__).parents[2] / "examples" / "suites" / "raft_log.py"))
Raft = EXAMPLE.Raft

# --- correct


class Diskless(Raft):
    """Leaves the disk to upheld, and sends before it reports."""

    persists = reads = False

    def on_restore(self, saved):
        self.term, self.vote, self.snapshot, self.entries = saved.term, saved.vote, saved.snapshot, tuple(saved.entries)
        self.commit = saved.snapshot.last_index

    def save(self, state, out):
        while self.outgoing:
            out.send(*self.outgoing.pop(0))


class AppliesBeforeItReports(LogCore):
    """A single node. It commits and applies a proposal at once, and reports at the end of the step."""

    applies = True

    def __init__(self, context):
        self.id = context.id

    def on_restore(self, saved):
        self.term, self.log = saved.term + 1, list(saved.entries)

    def on_start(self, out):
        out.report(term=self.term, vote=self.id, leader=self.id, entries=self.log)
        for index, (_, command) in enumerate(self.log, 1):
            out.apply(index, command)
        self.on_propose(None, out)

    def on_propose(self, command, out):
        self.log.append((self.term, command))
        out.apply(len(self.log), command)
        out.report(entries=self.log, commit=len(self.log))


class RefusesWhatIsLeft(AppliesBeforeItReports):
    """Refuses each proposal at the end of its step, which has no effect on one that it has applied."""

    def on_propose(self, command, out):
        super().on_propose(command, out)
        if command:
            out.refuse(command)


class Bootstrapped(Raft):
    """Every node begins with the same committed entry."""

    def __init__(self, context):
        super().__init__(context)
        if not context.stored:
            self.entries, self.commit = ((0, None),), 1


class NeverCompacts(Raft):
    """No follower ever needs a snapshot."""

    def on_snapshot(self, index, data, out):
        pass


class SavesTermLate(Raft):
    """A new term reaches the disk only with a vote or with a successful reply."""

    def save(self, state, out):
        is_revealed = any(getattr(message, "success", True) for _, message in self.outgoing)
        if is_revealed or self.snapshot != self.saved.get("snapshot"):
            super().save(state, out)


class CommitFalls(Raft):
    """A follower reports the commit index of the latest message."""

    told = 0

    def follow(self, append):
        self.told = min(append.commit, append.previous)
        return super().follow(append)

    def report(self, state, out):
        commit = self.commit if self.leader == self.id else min(self.commit, self.told)
        out.report(**state, leader=self.leader, commit=commit, match=self.match)


class Asynchronous(Raft):
    """Delivers through a slow queue and without no-ops, refuses late, and asks for its snapshots."""

    applies = compacts = True
    reads = False

    def __init__(self, context):
        super().__init__(context)
        self.queue, self.queued, self.is_waiting = [], 0, False

    def on_propose(self, command, out):
        if self.leader == self.id:
            super().on_propose(command, out)
        else:
            self.queue.append(("refuse", command, self.leader))
            self.flush(out)

    def on_snapshot(self, index, data, out):
        if index > self.snapshot[0]:
            super().on_snapshot(index, data, out)

    def on_timer(self, name, out):
        if name != "queue":
            super().on_timer(name, out)
            return
        for effect, *arguments in self.queue:
            getattr(out, effect)(*arguments)
        self.queue, self.is_waiting = [], False

    def flush(self, out):
        super().flush(out)
        if self.snapshot[0] > self.queued:
            self.queue.append(("load", self.snapshot[2]))
        for index, (_, command) in enumerate(self.entries, self.snapshot[0] + 1):
            if command and self.queued < index <= self.commit:
                self.queue.append(("apply", index, command))
                if (every := self.context.settings.get("snapshot_every")) and index % every == 0:
                    self.queue.append(("capture",))
        self.queued = self.commit
        if self.queue and not self.is_waiting:
            self.is_waiting = True
            out.set_timer("queue", self.context.rng.below(30 * MS))


class RollsBack(Asynchronous):
    """Loads its snapshot again in each term, and resumes from there."""

    def enter_term(self, term):
        super().enter_term(term)
        self.queue.append(("load", self.snapshot[2]))
        self.queued = self.snapshot[0]


class Silent(Asynchronous):
    def report(self, state, out):
        pass


class ReportsRole(Asynchronous):
    def report(self, state, out):
        out.report(term=self.term)
        if self.leader == self.id:
            out.note("leads", self.term)


# --- faulty


class AdoptsOldTerms(Raft):
    def on_message(self, sender, message, out):
        if message.term < self.term and self.leader != self.id:
            self.enter_term(message.term)
        super().on_message(sender, message, out)


class SavesTermOnlyWithVote(Raft):
    def save(self, state, out):
        super().save(state if self.vote else {"snapshot": self.snapshot, "entries": self.entries}, out)


class ForgetsVote(Raft):
    def save(self, state, out):
        super().save({**state, "vote": None}, out)


class ForgetsEntries(Raft):
    def save(self, state, out):
        super().save({**state, "entries": ()}, out)


class MatchesOwnLog(Raft):
    def track(self, peer, reply):
        super().track(peer, reply)
        if reply.success:
            self.match[peer] = self.last_index()


class TruncatesAlways(Raft):
    def follow(self, append):
        success, last = super().follow(append)
        if success:
            self.entries = self.entries[: max(0, last - self.snapshot[0])]
            self.commit = min(self.commit, self.last_index())
        return success, last


class InstallsStaleSnapshots(Raft):
    def follow(self, append):
        if append.data is not None:
            self.snapshot = (append.previous, append.previous_term, append.data)
            self.entries, self.commit = (), append.previous
        return super().follow(append)


class ReadsLocally(Raft):
    def on_read(self, context, out):
        out.readable(context, self.commit)


class KeepsOldData(Raft):
    def on_snapshot(self, index, data, out):
        super().on_snapshot(index, self.snapshot[2], out)


class SkipsSnapshots(Silent):
    def flush(self, out):
        self.queued = max(self.queued, self.snapshot[0])
        super().flush(out)


class AppliesTwice(Silent):
    def flush(self, out):
        self.queued = max(self.queued - 1, min(self.queued, self.snapshot[0]))
        super().flush(out)


class CutsSnapshots(Raft):
    def on_snapshot(self, index, data, out):
        super().on_snapshot(index, data[:-1], out)


WITH_MUTANT = Implementation(Raft, mutants=(ForgetsVote,))
