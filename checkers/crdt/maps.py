"""Maps of replicated objects: each key is an object of its own."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from ...histories.values import Map, Value
from ..verdict import Refuted, Undecided, Upheld, Verdict
from .execution import CrdtExecution
from .judging import OfReads


@dataclass(frozen=True, kw_only=True)
class EachKey:
    """Reads return a map; what they return for a key (null where it is missing) is what `of` says about its updates.

    Attributes:
        of: the specification of one object; a remove is among its actions.
    """

    of: OfReads

    @property
    def name(self) -> str:
        """Of a map of such objects."""
        return f"map-of-{self.of.name}"

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """The verdict: the first refutation of a key refutes, then the first doubt leaves it open."""
        worst: Verdict | None = None
        for read in execution.reads(self.of.read):
            if not isinstance(read.result, Map | None):
                worst = Undecided(f"not applicable: {read} shows no map", checker=self.name)
        for part in self._parts(execution):
            verdict = self.of.check(part)
            if isinstance(verdict, Refuted):
                return verdict
            worst = verdict if worst is None or isinstance(verdict, Undecided) else worst
        match worst:
            case None:
                return Undecided("no key was ever updated", is_vacuous=True, checker=self.name)
            case Upheld():
                return replace(worst, checker=self.name, operations=len(execution.operations))
        return worst

    def _parts(self, execution: CrdtExecution) -> Iterator[CrdtExecution]:
        """For each key that was updated or shown, its updates, and what reads returned for it."""
        shows = [read for read in execution.reads(self.of.read) if isinstance(read.result, Map | None)]
        updates = [replace(each, key=str(each.key)) for each in execution.operations if each.action != self.of.read]
        shown = (key for read in shows if isinstance(read.result, Map) for key in read.result)
        for key in dict.fromkeys([*(str(update.key) for update in updates), *shown]):
            mine = [update for update in updates if update.key == key]
            ids = frozenset(update.id for update in mine)
            reads = [replace(read, key=key, result=_at(read.result, key)) for read in shows]
            yield CrdtExecution(tuple(replace(each, visible=each.visible & ids) for each in (*mine, *reads)))


def _at(result: object, key: str) -> Value:
    return result.get(key) if isinstance(result, Map) else None
