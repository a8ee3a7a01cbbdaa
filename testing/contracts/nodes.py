"""The contract test for nodes that run in the simulator."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from hypothesis import given
from hypothesis import strategies as st

from ...claims.naming import SystemLike, resolve_system
from ...harness.simulator.messages import require_immutable
from ...histories.errors import UsageError
from ...histories.trace import FACTS
from ...impl.node import Context, Effect, Message, Node
from ..rehearsal import ScriptedCluster, Step
from .properties import run_property

__all__ = ["NO_REQUESTS", "check_node"]

__tracebackhide__ = True  # pytest shows the test's frame and hides those of this module

NO_REQUESTS: Final[st.SearchStrategy[Message]] = st.nothing()


def check_node(
    factory: Callable[[Context], Node] | SystemLike,
    *,
    nodes: int = 3,
    settings: Mapping[str, Any] | None = None,
    requests: st.SearchStrategy[Message] = NO_REQUESTS,
) -> None:
    """Assert that a node is deterministic and has no side effects other than those that it writes to its outbox.

    A small cluster runs generated schedules of messages, timers and crashes, both between and within steps. The
    contract is:

    - The same schedule produces the same effects, so only the disk carries state across a crash.
    - If the outbox starts dropping effects inside a handler, the earlier effects are unchanged and nothing is raised.
    - Messages have immutable types and are not mutated after they are sent.
    - Notes of the kinds that checkers read have the expected number of facts.

    For example:

        check_node(MyNode, requests=built(Write, st.integers(1, 3), st.sampled_from("xy")))

    Args:
        factory: Creates a node from its context. Or a system or its name, for the nodes and settings of its reference.
        nodes: The cluster size.
        settings: The system's parameters.
        requests: A strategy for client requests. Each request is sent to every node.

    Raises:
        AssertionError: The node violates the contract.
    """
    node_settings = dict(settings or {})
    if not callable(factory):
        reference = resolve_system(factory).variant("reference")
        factory = reference.node_factory
        node_settings = {**reference.settings, **node_settings}
    batches = st.just(()) if requests.is_empty else st.lists(requests, max_size=3).map(tuple)

    @given(batches, st.lists(st.integers(0, 1000), max_size=20), st.integers(0, 12))
    def satisfies_contract(sent: tuple[Message, ...], schedule: Sequence[int], cut_after: int) -> None:
        def run_schedule(cut: int | None = None) -> Sequence[Step]:
            cluster = ScriptedCluster(factory, nodes=nodes, settings=node_settings, requests=sent)
            for number in schedule[:-1]:
                cluster.advance(number)
            for number in schedule[-1:]:
                cluster.advance(number, cut_after=cut)
            return cluster.steps

        steps = run_schedule()
        _check_same(steps, run_schedule())
        _check_cut(steps, run_schedule(cut_after), cut_after if schedule else None)
        for step in steps:
            _check_effects(step)

    run_property(satisfies_contract)


def _check_same(first: Sequence[Step], second: Sequence[Step]) -> None:
    for one, other in zip(first, second, strict=True):
        assert one.name == other.name, f"the same schedule leads to '{one.name}' and to '{other.name}'"
        assert one.effects == other.effects, (
            f"'{one.name}' is not deterministic: {_difference(one.effects, other.effects)}. Does the node read a clock, use "
            "`random`, iterate over a set, or keep state outside itself?"
        )


def _difference(one: Sequence[Effect], other: Sequence[Effect]) -> str:
    for index, (left, right) in enumerate(zip(one, other, strict=False)):
        if left != right:
            return f"effect {index} is {left}, then {right}"
    return f"{len(one)} effects, then {len(other)}"


def _check_cut(whole: Sequence[Step], cut: Sequence[Step], effects_max: int | None) -> None:
    if effects_max is not None:
        expected, actual = tuple(whole[-1].effects)[:effects_max], tuple(cut[-1].effects)
        assert expected == actual, (
            f"a crash after {effects_max} effects of '{whole[-1].name}' changes those effects: {_difference(expected, actual)}"
        )


def _check_effects(step: Step) -> None:
    for effect, as_sent in zip(step.effects, step.sent_as, strict=True):
        if effect.name == "send":
            _check_immutable(effect.arguments[1])
        if effect.name == "note" and not effect.fields:
            kind, *facts = effect.arguments
            names = FACTS.get(kind)
            assert names is None or len(names) == len(facts), f"note '{kind}' has the facts {facts}; expected {names}"
        assert repr(effect.arguments) == as_sent, f"{as_sent} was changed after '{step.name}' wrote it"


def _check_immutable(message: Any) -> None:
    try:
        require_immutable(type(message))
    except UsageError as error:
        raise AssertionError(str(error)) from error
