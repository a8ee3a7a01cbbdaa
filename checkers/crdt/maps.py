"""The specification of CRDT maps, in which each key holds an independent replicated object."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from ...histories.values import Map, Value
from ..verdict import Refuted, Undecided, Upheld, Verdict
from .execution import CrdtExecution
from .specification import CrdtSpecification


@dataclass(frozen=True, kw_only=True)
class EachKey:
    """Map specification: the value of each key in a read (null if absent) satisfies `of` for that key's updates.

    Attributes:
        of: The specification of one key's object. It must support a remove action.
    """

    of: CrdtSpecification

    @property
    def name(self) -> str:
        """The checker id, derived from that of `of`."""
        return f"map-of-{self.of.name}"

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """Check every key. Return the first refutation, else an undecided result, else upheld."""
        worst: Verdict | None = None
        for read in execution.reads(self.of.read):
            if not isinstance(read.result, Map | None):
                worst = Undecided(f"not applicable: {read} did not return a map", checker=self.name)
        for projection in self._projections(execution):
            verdict = self.of.check(projection)
            if isinstance(verdict, Refuted):
                return verdict
            worst = verdict if worst is None or isinstance(verdict, Undecided) else worst
        match worst:
            case None:
                return Undecided("no key was ever updated", is_vacuous=True, checker=self.name)
            case Upheld():
                return replace(worst, checker=self.name, operations=len(execution.operations))
        return worst

    def _projections(self, execution: CrdtExecution) -> Iterator[CrdtExecution]:
        """Yield the execution projected onto each key that was updated or read."""
        map_reads = [read for read in execution.reads(self.of.read) if isinstance(read.result, Map | None)]
        updates = [replace(each, key=str(each.key)) for each in execution.operations if each.action != self.of.read]
        returned_keys = (key for read in map_reads if isinstance(read.result, Map) for key in read.result)
        for key in dict.fromkeys([*(str(update.key) for update in updates), *returned_keys]):
            key_updates = [update for update in updates if update.key == key]
            ids = frozenset(update.id for update in key_updates)
            reads = [replace(read, key=key, result=_value_at(read.result, key)) for read in map_reads]
            yield CrdtExecution(tuple(replace(each, visible=each.visible & ids) for each in (*key_updates, *reads)))


def _value_at(result: object, key: str) -> Value:
    return result.get(key) if isinstance(result, Map) else None
