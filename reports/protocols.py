"""Protocols that are specified: all of them in rows, and one with what it says and how its states hang together."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import networkx as nx
from rich.console import RenderableType
from rich.text import Text

from ..checkers.exploration import explore, graph_of
from ..specs.protocols import Rules, Specification
from .rows import Rows
from .words import counted, indented, plain

DRAWN_MAX: Final = 40
"""A graph of more states is no picture."""


def protocol_row(specification: Specification) -> dict[str, Any]:
    """What there is to say about one in a line."""
    return {
        "protocol": specification.name,
        "bounds": dict(specification.bounds),
        "variants": list(specification.broken),
        "what": sentence(inspect.getmodule(specification.protocol)),
    }


def protocol_table(rows: Iterable[Mapping[str, Any]]) -> RenderableType:
    """The same for a reader's eyes, on one screen: bounds and sources are left to `upheld spec show`."""
    cells = [(row["protocol"], ", ".join(row["variants"]), row["what"].partition(" (")[0]) for row in rows]
    return Rows(("protocol", "broken variants", "what"), cells)


def bounded(bounds: Mapping[str, int]) -> str:
    """Bounds, as the command line takes them."""
    return ",".join(f"{name}={bound}" for name, bound in bounds.items())


def sentence(documented: Any) -> str:
    """What something says of itself first."""
    return (inspect.getdoc(documented) or "").partition("\n")[0]


@dataclass(frozen=True)
class Described:
    """What a protocol says.

    Attributes:
        specification: all that there is to say of it.
        bounds: how far its states are drawn.
        rules: within these bounds.
        states: as `drawn` draws them.
    """

    specification: Specification
    bounds: Mapping[str, int]
    rules: Rules
    states: Sequence[str]

    def told(self) -> dict[str, Any]:
        """All of it, as JSON has it."""
        rules = self.rules
        return {
            **protocol_row(self.specification),
            "bounds": dict(self.bounds),
            "actions": [
                {"action": each.name, "fair": each.fairness, "what": sentence(each.rule)} for each in rules.actions
            ],
            "invariants": [{"invariant": name, "what": sentence(rule)} for name, rule in rules.invariants.items()],
            "goals": [{"goal": goal.name, "what": sentence(goal.holds)} for goal in rules.goals],
        }

    def __rich_console__(self, *_: Any) -> Iterator[RenderableType]:
        """What rich prints."""
        told = self.told()
        yield Text(f"{told['protocol']}  {bounded(told['bounds'])}", style="bold")
        if told["what"]:
            yield indented([told["what"]])
        for heading, rows in (
            ("What can happen", [(each["action"] + _fairly(each["fair"]), each["what"]) for each in told["actions"]]),
            ("What must always be true", [(each["invariant"], each["what"]) for each in told["invariants"]]),
            ("What must come true", [(each["goal"], each["what"]) for each in told["goals"]]),
            ("Broken on purpose", [(name, sentence(each)) for name, each in self.specification.broken.items()]),
        ):
            if rows:
                yield Text(f"\n{heading}", style="bold")
                yield indented([f"{name}: {what}" if what else name for name, what in rows])
        yield Text("\nStates", style="bold")
        yield from (Text(f"    {plain(line)}", no_wrap=True, overflow="ellipsis") for line in self.states)


def drawn(rules: Rules) -> list[str]:
    """Each state by the first step that led to it, below the one where that was taken; many are only counted."""
    explored = explore(rules, states_max=DRAWN_MAX)
    if explored.cut_short:
        return [f"There are more than {DRAWN_MAX}: too many to draw. Lower --bounds may have fewer."]
    head = f"{counted(explored.states, 'state')}; each is drawn below the one from which it was found first."
    return [head, *nx.generate_network_text(_graph(rules), sources=[0])]


def _fairly(fairness: str) -> str:
    return f" ({fairness}ly fair)" if fairness else ""


def _graph(rules: Rules) -> nx.DiGraph[int]:
    found = graph_of(rules)
    drawn: nx.DiGraph[int] = nx.DiGraph()
    drawn.add_node(0, label="0")
    for state in range(len(found.states)):
        for after, step in found.next_to(state):
            if after not in drawn:
                drawn.add_node(after, label=f"{after} {found.steps[step]}")
            drawn.add_edge(state, after)
    return drawn
