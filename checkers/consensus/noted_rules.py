"""Raft's rules for logs and commitment, checked on the notes of an implementation that is not ours.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figure 3 and sections 5.3 and 5.4.

No rule needs the current term or role of a node. Only `CommittedByMembers` counts a changing membership.
"""

from __future__ import annotations

from typing import NamedTuple

from ...histories.trace import Note
from ...histories.values import to_json
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, malformed_note, number
from ..verdict import Anomaly
from .elections import OWN_TERM, QUORUM
from .log_state import is_same
from .noted_logs import Held, NotedLogProperty


def _entry(note: Note) -> tuple[int, int]:
    return number(note, "index"), number(note, "term")


class LeaderOnlyAppends(SafetyProperty):
    """Leader append-only: a leader puts each new entry after all entries that it created before."""

    name = "leader-only-appends"
    required_notes = ("leads", "appended")
    observed_notes = frozenset({*required_notes, "restart"})

    def _begin(self) -> None:
        self._leads: dict[str, Note] = {}
        self._created: dict[str, dict[int, Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind == "restart":
            self._leads.pop(note.node, None)
        elif note.kind == "leads":
            self._leads[note.node], self._created[note.node] = note, {}
        elif note.kind == "appended" and (leads := self._leads.get(note.node)) and leads.facts[0] == note.facts[1]:
            return self._create(note, leads)
        return None

    def _create(self, note: Note, leads: Note) -> Anomaly | None:
        self.checked += 1
        index, term = _entry(note)
        first = self._created[note.node].setdefault(index, note)
        if is_same(first.fact("command"), note.fact("command")):
            return None
        headline = f"{note.node} leads in term {term}, and overwrites its entry at index {index}:"
        rule = "A leader may only append to its log."
        return anomaly_from_notes("leader-overwrites", headline, leads, first, note, because=rule)


class EntriesMatch(NotedLogProperty):
    """Log matching, by induction: an index and a term determine the command and the term of the previous entry."""

    name = "entries-match"
    required_notes = ("appended",)

    def _begin(self) -> None:
        super()._begin()
        self._first: dict[tuple[int, int], Note] = {}
        self._previous: dict[tuple[int, int], tuple[Held, Note]] = {}

    def examine(self, note: Note) -> Anomaly | None:
        if note.kind != "appended":
            return None
        self.checked += 1
        index, term = entry = _entry(note)
        first = self._first.setdefault(entry, note)
        if not is_same(first.fact("command"), note.fact("command")):
            headline = (
                f"At index {index}, term {term}, {first.node} has {to_json(first.fact('command'))} "
                f"and {note.node} has {to_json(note.fact('command'))}:"
            )
            rule = "An index and a term must identify one entry."
            return anomaly_from_notes("two-entries", headline, first, note, because=rule)
        previous = self.logs[note.node].entries.get(index - 1)
        if previous is None:
            return None
        expected, other = self._previous.setdefault(entry, (previous, note))
        if expected.term == previous.term:
            return None
        headline = (
            f"{other.node} has the entry of index {index}, term {term}, after an entry of term {expected.term}; "
            f"{note.node} has it after one of term {previous.term}:"
        )
        rule = "Logs that share an entry must be identical up to that entry."
        return anomaly_from_notes("two-prefixes", headline, expected.note, other, previous.note, note, because=rule)


class _Commit(NamedTuple):
    """A `committed` note, and the highest term that had a leader by then. The entry was committed in no later term."""

    note: Note
    latest_term: int


class LeadersAreComplete(NotedLogProperty):
    """Leader completeness: a new leader has the entries that were committed before any leader of its term or later."""

    name = "leaders-are-complete"
    required_notes = ("leads", "appended", "committed")

    def _begin(self) -> None:
        super()._begin()
        self._commits: list[_Commit] = []
        self._latest_term = self._highest_index = 0

    def examine(self, note: Note) -> Anomaly | None:
        if note.kind == "committed" and number(note, "index") > self._highest_index:
            self._highest_index, term = _entry(note)
            self._commits.append(_Commit(note, max(term, self._latest_term)))
        return self._elect(note) if note.kind == "leads" else None

    def _elect(self, leads: Note) -> Anomaly | None:
        elected_term, log = number(leads, "term"), self.logs[leads.node]
        self._latest_term = max(self._latest_term, elected_term)
        commit = next((each.note for each in reversed(self._commits) if each.latest_term < elected_term), None)
        if commit is None:
            return None
        self.checked += 1
        index, term = _entry(commit)
        if log.may_hold(index, term):
            return None
        held = log.entries.get(index)
        headline = (
            f"Index {index} of term {term} is committed, and {leads.node}, elected in term {elected_term}, has "
            f"{f'an entry of term {held.term}' if held else 'nothing'} there:"
        )
        rule = "An entry committed in a term must be in the log of every leader of a higher term."
        notes = (commit, *([held.note] if held else []), leads)
        return anomaly_from_notes("incomplete-leader", headline, *notes, because=rule)


class CommittedOnMajority(NotedLogProperty):
    """Checks that the last committed entry is in a majority of the logs, when it is committed and from then on.

    A loss counts only once the node's step is over, because the step may store the entry again.
    """

    name = "committed-on-majority"
    required_notes = ("appended", "committed")

    def _begin(self) -> None:
        super()._begin()
        self._commit: Note | None = None
        self._loss: Note | None = None

    def observe(self, note: Note, /) -> Anomaly | None:
        is_step_over = self._loss is not None and (note.node, note.time) != (self._loss.node, self._loss.time)
        return (self.conclude() if is_step_over else None) or super().observe(note)

    def examine(self, note: Note) -> Anomaly | None:
        commit = self._commit
        if note.kind == "committed" and (commit is None or number(note, "index") > number(commit, "index")):
            self.checked += 1
            self._commit = note
            return self._check(note, "too-few-disks", f"{note.node} commits")
        if commit is not None and self._loss is None and note.kind != "committed":
            self._loss = None if self.logs[note.node].may_hold(*_entry(commit)) else note
        return None

    def conclude(self) -> Anomaly | None:
        """Return an anomaly if the last step left the committed entry on a minority."""
        loss, self._loss = self._loss, None
        if loss is None or self._commit is None:
            return None
        return self._check(self._commit, "committed-lost", f"{loss.node} loses the committed", loss)

    def _check(self, commit: Note, kind: str, what: str, *notes: Note) -> Anomaly | None:
        index, term = _entry(commit)
        holders = self.holders(index, term)
        if self.is_majority(holders):
            return None
        headline = (
            f"{what} index {index} of term {term}; at most {len(holders)} of {len(self.nodes)} nodes "
            f"({', '.join(holders) or 'none'}) can have it:"
        )
        copies = (held.note for node in holders if (held := self.logs[node].entries.get(index)))
        rule = "A committed entry must be in the logs of a majority, and stay there across restarts."
        return anomaly_from_notes(kind, headline, *dict.fromkeys((*copies, commit, *notes)), because=rule)


class CommitsInOwnTerm(NotedLogProperty):
    """Checks that a leader commits an entry of an earlier term only once a majority has an entry of the leader's term.

    As section 5.4.2 allows, an entry that every node has is exempt.
    """

    name = "commits-in-own-term"
    required_notes = ("leads", "appended", "committed")

    def _begin(self) -> None:
        super()._begin()
        self._leads: Note | None = None
        self._highest_index = 0

    def examine(self, note: Note) -> Anomaly | None:
        leads = self._leads
        if note.kind == "leads" and (leads is None or number(note, "term") >= number(leads, "term")):
            self._leads = note
        if note.kind != "committed" or number(note, "index") <= self._highest_index:
            return None
        self._highest_index = number(note, "index")
        return self._commit(note, leads) if leads is not None and leads.node == note.node else None

    def _commit(self, note: Note, leads: Note) -> Anomaly | None:
        self.checked += 1
        (index, term), own_term, log = _entry(note), number(leads, "term"), self.logs[note.node]
        if term >= own_term or len(self.holders(index, term)) == len(self.nodes):
            return None
        later = range(index + 1, log.last_index + 1 + log.is_open)
        if any(log.may_hold(each, own_term) and self.is_majority(self.holders(each, own_term)) for each in later):
            return None
        headline = (
            f"{note.node} leads in term {own_term}, and commits index {index} of term {term} "
            f"before a majority has an entry of term {own_term}:"
        )
        notes = dict.fromkeys((log.entries[index].note, leads, note))
        return anomaly_from_notes("old-term-by-counting", headline, *notes, because=OWN_TERM)


class LeaderCommitGrows(SafetyProperty):
    """Checks that the latest leader never lowers its commit index.

    Followers are exempt, because the rule `min(leaderCommit, index of last new entry)` of figure 2 can lower theirs.
    """

    name = "leader-commit-grows"
    required_notes = ("leads", "committed")
    observed_notes = frozenset({*required_notes, "restart"})

    def _begin(self) -> None:
        self._term, self._leader = 0, ""
        self._commit: Note | None = None

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind == "leads" and number(note, "term") >= self._term:
            self._term, self._leader, self._commit = number(note, "term"), note.node, None
        elif note.kind == "restart" and note.node == self._leader:
            self._leader = ""
        elif note.kind == "committed" and note.node == self._leader:
            self.checked += 1
            before, self._commit = self._commit, note
            if before is not None and number(note, "index") < number(before, "index"):
                headline = f"{note.node} leads in term {self._term}, and lowers its commit index:"
                rule = "A committed entry stays committed."
                return anomaly_from_notes("commit-went-back", headline, before, note, because=rule)
        return None


class CommittedByMembers(NotedLogProperty):
    """Checks that a newly committed entry is on a majority of the members that the committing node has noted.

    A commit in the same step as a change of the members is skipped, because either configuration may have decided it.
    """

    name = "committed-by-members"
    required_notes = ("configured", "appended", "committed")
    observed_notes = NotedLogProperty.observed_notes | {"configured"}

    def _begin(self) -> None:
        super()._begin()
        self._configured: dict[str, Note] = {}
        self._highest_index = 0

    def examine(self, note: Note) -> Anomaly | None:
        if note.kind == "configured":
            self._configured[note.node] = note
        elif note.kind == "restart":
            self._configured.pop(note.node, None)
        elif note.kind == "committed" and number(note, "index") > self._highest_index:
            self._highest_index = number(note, "index")
            configured = self._configured.get(note.node)
            return self._commit(note, configured) if configured and configured.time < note.time else None
        return None

    def _commit(self, note: Note, configured: Note) -> Anomaly | None:
        self.checked += 1
        (index, term), members = _entry(note), configured.fact("members")
        if not isinstance(members, tuple):
            raise malformed_note(configured, "members", "are not a list of nodes")
        holders = [str(node) for node in members if self.logs[str(node)].may_hold(index, term)]
        if 2 * len(holders) > len(members):
            return None
        headline = (
            f"{note.node} commits index {index} of term {term}; at most {len(holders)} of its {len(members)} members "
            f"({', '.join(holders) or 'none'}) can have it:"
        )
        return anomaly_from_notes("too-few-disks", headline, configured, note, because=QUORUM)
