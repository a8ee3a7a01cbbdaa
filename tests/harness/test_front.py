"""An object in front of the machines: each client has one of its own, or all of them share it."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation
from upheld.harness.simulator.run import Run, run_plan
from upheld.harness.system import Budget, System, Variant
from upheld.histories.errors import UsageError
from upheld.impl.node import MS, SECOND, Invocation, Message, NodeId, Outcome, Reply, Request, Value
from upheld.impl.sequential import SequentialClient, SequentialNode, refusal


class Ask(Request, frozen=True):
    pass


class Told(Reply, frozen=True):
    by: str


class Oracle(SequentialNode):
    """Says who it is."""

    async def handle(self, sender: NodeId, message: Message) -> None:
        assert isinstance(message, Ask)
        self.out.send(sender, Told(message.msg_id, self.context.id))


class Desk(SequentialClient):
    """Counts who comes by, and asks the oracle for each of them."""

    served = 0

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        if invocation.action == "panic":
            raise ZeroDivisionError
        self.served += 1
        number = self.served
        answer = await self.call("n1", Ask(0))
        return ("ok", (number, answer.by)) if isinstance(answer, Told) else refusal(answer)


def system(front: str) -> System:
    variant = Variant(nodes=Oracle, client=Desk, workloads={}, front=front)  # type: ignore[arg-type]  # parametrised
    return System(name="desk", variants={"reference": variant}, budget=Budget())


def run(front: str, *actions: str, faults: tuple[Fault, ...] = ()) -> Run:
    """A run in which a client of its own begins each of these operations, 10 ms apart."""
    plan = Plan(
        system="desk",
        seed=1,
        nodes=1,
        front=front,  # type: ignore[arg-type]  # parametrised
        client_timeout_ns=SECOND,
        operations=tuple(
            PlannedOperation(client=number, at_ns=10 * MS * number, action=action)
            for number, action in enumerate(actions)
        ),
        faults=faults,
        phases=Phases(heal_ns=2 * SECOND, quiet_ns=2 * SECOND, final_ns=2 * SECOND, end_ns=4 * SECOND),
    )
    return run_plan(plan, system("both"))


def results(run: Run) -> Mapping[str | int, object]:
    return {operation.process: operation.result for operation in run.evidence.history.operations}


def test_a_client_with_a_front_of_its_own_is_its_first_visitor() -> None:
    assert results(run("per_client", "ask", "ask")) == {0: (1, "n1"), 1: (1, "n1")}


def test_clients_that_share_a_front_share_its_fields() -> None:
    assert results(run("one", "ask", "ask")) == {0: (1, "n1"), 1: (2, "n1")}


def test_operations_at_a_shared_front_are_under_way_at_once() -> None:
    found = run("one", "ask", "ask", faults=(Fault(fault="pause", at_ns=0, nodes=("n1",), undo_after_ns=100 * MS),))
    first, second = found.evidence.history.operations
    assert first.ended is not None
    assert first.ended > second.began
    assert results(found) == {0: (1, "n1"), 1: (2, "n1")}


def test_a_panic_ends_the_shared_front_with_its_fields() -> None:
    found = run("one", "ask", "panic", "ask")
    assert results(found)[2] == (1, "n1")
    assert [operation.outcome for operation in found.evidence.history.operations] == ["ok", "info", "ok"]
    assert len(found.findings) == 1


def test_the_history_says_that_the_front_was_shared() -> None:
    assert run("one", "ask").evidence.history.header.extra["front"] == "one"
    assert "front" not in run("per_client", "ask").evidence.history.header.extra


def test_a_client_that_cannot_share_a_front_is_not_made_to() -> None:
    plan = Plan(system="desk", nodes=1, front="one", phases=Phases(end_ns=SECOND))
    with pytest.raises(UsageError, match="cannot share one client object"):
        run_plan(plan, system("per_client"))
