"""An add-wins observed-remove set (Shapiro et al., Conflict-Free Replicated Data Types, 2011).

Elements are independent, so the specification has only one. Each add has a unique tag. Updates arrive in any order, so a
replica keeps tombstones for removed tags.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification

Tags: TypeAlias = frozenset[int]


class Update(Immutable):
    """An update that a replica broadcasts."""


class Add(Update):
    """An addition of the element, with a unique tag."""

    tag: int


class Remove(Update):
    """A removal of the element, with the tags that its replica had observed."""

    tags: Tags


class Replica(Immutable):
    """A replica's live tags, tombstones and received updates."""

    present: Tags = frozenset()
    removed: Tags = frozenset()
    seen: frozenset[Update] = frozenset()


class State(Immutable):
    """The replicas and all updates sent."""

    replicas: tuple[Replica, ...]
    messages: frozenset[Update] = frozenset()


class AddWinsSet:
    """Clients add and remove the element at any replica."""

    def __init__(self, replicas: int = 3, adds: int = 2, removes: int = 1) -> None:
        self.replicas, self.adds, self.removes = range(replicas), adds, removes

    def initial(self) -> State:
        return State(replicas=(Replica(),) * len(self.replicas))

    def outline(self, state: State) -> object:
        """Return which replicas have the element, have tombstones, and have seen every update."""
        kinds = {(bool(each.present), bool(each.removed), each.seen == state.messages) for each in state.replicas}
        return tuple(sorted(kinds))

    @action("replicas")
    def add(self, state: State, number: int) -> State | None:
        """A client adds the element."""
        tag = 1 + sum(type(each) is Add for each in state.messages)
        return self.apply_update(state, number, Add(tag)) if tag <= self.adds else None

    @action("replicas")
    def remove(self, state: State, number: int) -> State | None:
        """A client removes the element at a replica that has it."""
        present = state.replicas[number].present
        is_at_limit = sum(type(each) is Remove for each in state.messages) == self.removes
        return self.apply_update(state, number, Remove(present)) if present and not is_at_limit else None

    @action("replicas", Update)
    def receive(self, state: State, number: int, update: Update) -> State | None:
        """An update arrives at a replica."""
        return None if update in state.replicas[number].seen else self.apply_update(state, number, update)

    def apply_update(self, state: State, number: int, update: Update) -> State:
        """Return the state after replica `number` applies `update`."""
        replica = self.updated_replica(state.replicas[number], update)
        return State(put(state.replicas, number, replica), state.messages | {update})

    def updated_replica(self, replica: Replica, update: Update) -> Replica:
        removed = replica.removed | (update.tags if isinstance(update, Remove) else frozenset())
        added = {update.tag} if isinstance(update, Add) else frozenset[int]()
        return Replica((replica.present | added) - removed, removed, replica.seen | {update})

    @invariant
    def converged(self, state: State) -> bool:
        """Replicas that have seen the same updates have the same elements."""
        return len({(replica.seen, replica.present) for replica in state.replicas}) == len(
            {replica.seen for replica in state.replicas}
        )

    @invariant
    def add_wins(self, state: State) -> bool:
        """The element is present if a replica has seen an add that no remove there observed."""
        return all(
            update.tag in replica.present
            or any(isinstance(each, Remove) and update.tag in each.tags for each in replica.seen)
            for replica in state.replicas
            for update in replica.seen
            if isinstance(update, Add)
        )

    @invariant
    def removes_take_effect(self, state: State) -> bool:
        """A replica that has seen a remove has none of the tags that it observed."""
        return all(
            update.tags.isdisjoint(replica.present)
            for replica in state.replicas
            for update in replica.seen
            if isinstance(update, Remove)
        )


class ForgetsRemoved(AddWinsSet):
    """A replica keeps no tombstones, so a late add restores a removed element."""

    def updated_replica(self, replica: Replica, update: Update) -> Replica:
        after = super().updated_replica(Replica(replica.present, frozenset(), replica.seen), update)
        return Replica(after.present, frozenset(), after.seen)


class RemovesUnseen(AddWinsSet):
    """A remove deletes all of a replica's tags, including those that it did not observe."""

    def updated_replica(self, replica: Replica, update: Update) -> Replica:
        after = super().updated_replica(replica, update)
        return replace(after, present=frozenset()) if isinstance(update, Remove) else after


class IgnoresRemoves(AddWinsSet):
    """A remove deletes no tag."""

    def updated_replica(self, replica: Replica, update: Update) -> Replica:
        after = super().updated_replica(replica, update)
        return replace(replica, seen=after.seen) if isinstance(update, Remove) else after


SPEC: Final = Specification(
    name="add-wins-set",
    protocol=AddWinsSet,
    broken={
        "forgets-removed": ForgetsRemoved,
        "removes-unseen": RemovesUnseen,
        "ignores-removes": IgnoresRemoves,
    },
    minimums={"replicas": 1, "adds": 1},
)
