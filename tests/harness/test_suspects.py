"""The suspected cause of a violation that cites notes or an exception."""

from __future__ import annotations

import pytest
from toys import Add, Counter, Gossip, Total, plan_of, system_of

from upheld import Anomaly, Refuted
from upheld.harness.plan import Fault, PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.harness.steps.simulated import record_steps
from upheld.impl.node import MS, Message, Outbox


def find_suspect(nodes: type, kinds: set[str], *, second: tuple[str, int]) -> tuple[str, str, str]:
    """Add 7 at n1, then `second`, and restart n1. Return the kind, node and source of the suspect for these notes."""
    adds = enumerate([("n1", 7), second], 1)
    operations = [PlannedOperation(at, at * 50 * MS, "add", argument=amount, node=node) for at, (node, amount) in adds]
    system = system_of(nodes)
    run = run_plan(plan_of(Fault(fault="crash", at_ns=300 * MS, nodes=("n1",)), operations=operations), system)
    notes = tuple(note for note in run.evidence.trace if note.kind in kinds and note.time)
    record = record_steps(run, system, {"claim": Refuted(Anomaly("wrong", "text", facts=notes))})
    suspect = record.selections["claim"].suspect
    return suspect.kind, record.step(suspect.step).node, record.source(suspect.line)


class Teller(Counter):
    """Tells the other node what to decide."""

    def on_start(self, out: Outbox) -> None:
        self.other = "n2" if self.context.id == "n1" else "n1"

    def send(self, to: str, message: Message, out: Outbox) -> None:
        out.send(to, message)

    def on_message(self, sender: str, message: Message, out: Outbox) -> None:
        if isinstance(message, Add):
            self.send(self.other, Gossip(message.amount), out)
            self.send(sender, Total(message.msg_id, 0), out)
        else:
            self.keep(message.total)
            out.note("decided", message.total)

    def keep(self, total: int) -> None:
        self.total = total


class Resetting(Teller):
    """Calls `keep` in a second place, which makes it a helper."""

    def on_start(self, out: Outbox) -> None:
        super().on_start(out)
        self.keep(0)


@pytest.mark.parametrize("amount", [pytest.param(9, id="two values"), pytest.param(7, id="two owners")])
def test_conflict_between_nodes_opens_at_the_sender(amount: int) -> None:
    expected = ("sent", "n2", "self.send(self.other, Gossip(message.amount), out)")
    assert find_suspect(Teller, {"decided"}, second=("n2", amount)) == expected


@pytest.mark.parametrize(("nodes", "line"), [(Teller, "self.total = total"), (Resetting, "self.keep(message.total)")])
def test_node_that_contradicts_itself_opens_at_its_write(nodes: type, line: str) -> None:
    assert find_suspect(nodes, {"decided"}, second=("n1", 9)) == ("last-write", "n2", line)


def test_restart_that_reveals_a_state_opens_at_the_overwrite() -> None:
    expected = ("last-write", "n1", "self.total += message.amount")
    assert find_suspect(Counter, {"applied", "restored"}, second=("n1", 9)) == expected


class Raising(Teller):
    def on_message(self, sender: str, message: Message, out: Outbox) -> None:
        raise KeyError


def test_first_of_several_exceptions_is_suspected() -> None:
    assert find_suspect(Raising, set(), second=("n2", 9)) == ("raised", "n1", "raise KeyError")
