"""Terminal output for protocol specifications: the list of protocols, and the description of one."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import networkx as nx
from rich.console import RenderableType
from rich.text import Text

from ..checkers.exploration import build_graph, explore
from ..specs.protocols import Rules, Specification
from .rows import Rows
from .text import counted, indented, plain

DRAWN_MAX: Final = 40
"""The most states that are drawn."""


def protocol_row(specification: Specification) -> dict[str, Any]:
    """Return the JSON summary of a protocol."""
    return {
        "protocol": specification.name,
        "bounds": dict(specification.bounds),
        "variants": list(specification.broken),
        "what": summary_line(inspect.getmodule(specification.protocol)),
    }


def protocol_table(rows: Iterable[Mapping[str, Any]]) -> RenderableType:
    """Return a table that fits one screen. `upheld spec show` has the bounds and sources."""
    cells = [(row["protocol"], ", ".join(row["variants"]), row["what"].partition(" (")[0]) for row in rows]
    return Rows(("protocol", "mutants", "description"), cells)


def format_bounds(bounds: Mapping[str, int]) -> str:
    """Format bounds in the syntax of `--bounds`."""
    return ",".join(f"{name}={bound}" for name, bound in bounds.items())


def summary_line(documented: Any) -> str:
    """Return the first line of an object's docstring."""
    return (inspect.getdoc(documented) or "").partition("\n")[0]


@dataclass(frozen=True)
class ProtocolDescription:
    """The description of a protocol for `upheld spec show`.

    Attributes:
        specification: The protocol's specification.
        bounds: The bounds in effect.
        rules: The rules for these bounds.
        states: The lines of the state graph, from `draw_states`.
    """

    specification: Specification
    bounds: Mapping[str, int]
    rules: Rules
    states: Sequence[str]

    def to_json(self) -> dict[str, Any]:
        rules = self.rules
        return {
            **protocol_row(self.specification),
            "bounds": dict(self.bounds),
            "actions": [
                {"action": each.name, "fair": each.fairness, "what": summary_line(each.rule)} for each in rules.actions
            ],
            "invariants": [{"invariant": name, "what": summary_line(rule)} for name, rule in rules.invariants.items()],
            "goals": [{"goal": goal.name, "what": summary_line(goal.holds)} for goal in rules.goals],
        }

    def __rich_console__(self, *_: Any) -> Iterator[RenderableType]:
        fields = self.to_json()
        yield Text(f"{fields['protocol']}  {format_bounds(fields['bounds'])}", style="bold")
        if fields["what"]:
            yield indented([fields["what"]])
        for heading, rows in (
            (
                "Actions",
                [(each["action"] + _format_fairness(each["fair"]), each["what"]) for each in fields["actions"]],
            ),
            ("Invariants", [(each["invariant"], each["what"]) for each in fields["invariants"]]),
            ("Liveness properties", [(each["goal"], each["what"]) for each in fields["goals"]]),
            ("Mutants", [(name, summary_line(each)) for name, each in self.specification.broken.items()]),
        ):
            if rows:
                yield Text(f"\n{heading}", style="bold")
                yield indented([f"{name}: {what}" if what else name for name, what in rows])
        yield Text("\nStates", style="bold")
        yield from (Text(f"    {plain(line)}", no_wrap=True, overflow="ellipsis") for line in self.states)


def draw_states(rules: Rules) -> list[str]:
    """Draw the state graph as a tree of first discoveries, unless it has more than `DRAWN_MAX` states."""
    explored = explore(rules, states_max=DRAWN_MAX)
    if explored.cut_short:
        return [f"There are more than {DRAWN_MAX} states, too many to draw. Try lower --bounds."]
    head = f"{counted(explored.states, 'state')}; each is drawn below the state from which it was first reached."
    return [head, *nx.generate_network_text(_graph(rules), sources=[0])]


def _format_fairness(fairness: str) -> str:
    return f" ({fairness}ly fair)" if fairness else ""


def _graph(rules: Rules) -> nx.DiGraph[int]:
    state_graph = build_graph(rules)
    graph: nx.DiGraph[int] = nx.DiGraph()
    graph.add_node(0, label="0")
    for state in range(len(state_graph.states)):
        for successor, label in state_graph.successors(state):
            if successor not in graph:
                graph.add_node(successor, label=f"{successor} {state_graph.steps[label]}")
            graph.add_edge(state, successor)
    return graph
