"""Traces of upheld's own transactions across shards, each of which is held against two-phase commit."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from ..protocols.rules import SpecStep, step
from ..protocols.two_phase import State, TwoPhase
from .notes import THREE

PHASES: Final = {"commit": "committed", "abort": "aborted"}


class Transactions:
    """Reads what nodes note about one transaction.

    Args:
        coordinator: the node that a client asked.
        participants: the nodes whose shards it touches; the coordinator may be one of them.
    """

    def __init__(self, coordinator: str = "", participants: Sequence[str] = THREE) -> None:
        self.coordinator, self.participants = coordinator, list(participants)
        self.protocol = TwoPhase(managers=len(participants))

    def run_of(self, event: Mapping[str, Any]) -> str | None:
        """Each transaction is a run of its own."""
        name: str | None = event.get("transaction")
        return name

    def starting(self, event: Mapping[str, Any]) -> Transactions:
        """The map for a transaction that a coordinator has enlisted nodes for."""
        return Transactions(event["node"], event.get("participants", ()))

    def steps(self, event: Mapping[str, Any], state: State) -> Iterable[SpecStep | Sequence[SpecStep]]:
        """What a note stands for."""
        node = event["node"]
        number = self.participants.index(node) if node in self.participants else None
        match event["kind"], event.get("vote", event.get("decision")):
            case "prepared", "yes":
                yield step("prepare", number)
            case "prepared", "no":
                yield step("choose_to_abort", number)
            case "concluded", decision:
                if node == self.coordinator:
                    yield self.decided(decision)
                if number is not None:
                    yield step(decision, number)
                    is_over = state.managers[number] == PHASES[decision]
                    yield [] if is_over else [*self.decided(decision), step(decision, number)]
            case _:
                yield []

    def decided(self, decision: str) -> Sequence[SpecStep]:
        """The coordinator decides; to commit, it has heard from all."""
        heard = (
            [step("hear_prepared", number) for number in range(len(self.participants))] if decision == "commit" else []
        )
        return [*heard, step(f"decide_to_{decision}")]

    def shown(self, event: Mapping[str, Any], state: State) -> Mapping[str, Any]:
        """What a node has concluded, as a participant or for all."""
        node = event["node"]
        known: set[str] = {state.decision} if node == self.coordinator else set()
        known |= {name for name, phase in PHASES.items() if phase == self.phase_of(node, state)}
        return {"decision": event["decision"] if event.get("decision") in known else "none"}

    def phase_of(self, node: str, state: State) -> str:
        """What a node is at as a participant."""
        return state.managers[self.participants.index(node)] if node in self.participants else ""


MAP: Final = Transactions()
