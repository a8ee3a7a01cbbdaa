"""Terminal output for protocol specifications: the list of protocols, and the description of one."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Final

import networkx as nx
from rich.console import RenderableType
from rich.text import Text

from ..checkers.exploration.graph import Graph, TooManyStates, build_graph
from ..checkers.exploration.refinement import REFINES
from ..checkers.exploration.slips import checked, showing_run
from ..histories.text import counted, escape
from ..specs.protocols import Rules, Specification
from ..specs.protocols.refutations import Refutation, refutations_of
from ..specs.protocols.values import format_value
from .rows import Rows
from .text import indented

DRAWN_MAX: Final = 40
"""The most states that are drawn."""

LISTED_MAX: Final = 5
"""The most initial states that are listed."""

DESCRIBED_MAX: Final = 10
"""The most mutants of a built-in protocol that are all described. Otherwise only the one given with `--mutant` is."""


def protocol_row(specification: Specification) -> dict[str, Any]:
    """Return the JSON summary of a protocol."""
    return {
        "protocol": specification.name,
        "bounds": dict(specification.bounds),
        "variants": list(specification.broken),
        "what": summary_line(inspect.getmodule(specification.protocol)),
    }


def protocol_table(rows: Iterable[Mapping[str, Any]]) -> RenderableType:
    """Return a table that fits one screen. `upheld spec show` has the bounds, mutants and sources."""
    cells = [(row["protocol"], str(len(row["variants"])), row["what"].partition(" (")[0]) for row in rows]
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
        mutant: The name of the mutant that the rules are of, or "".
    """

    specification: Specification
    bounds: Mapping[str, int]
    rules: Rules
    states: Sequence[str]
    mutant: str = ""

    def to_json(self) -> dict[str, Any]:
        rules = self.rules
        return {
            **protocol_row(self.specification),
            "bounds": dict(self.bounds),
            "actions": [
                {"action": each.name, "fair": each.fairness, "what": summary_line(each.rule)} for each in rules.actions
            ],
            "invariants": [{"invariant": name, "what": summary_line(rule)} for name, rule in rules.invariants.items()],
            "goals": [
                {"goal": goal.name, "formula": goal.formula, "what": summary_line(goal.holds)} for goal in rules.goals
            ],
            "fairness": [
                {"fair": each.kind, "actions": list(each.actions), "per": list(each.per)} for each in rules.fairness
            ],
            "initial_states": len(rules.initial_states),
            "final_states": None if rules.is_final is None else summary_line(rules.is_final),
            "starts": {name: list(map(str, steps)) for name, steps in self.specification.starts.items()},
            "refutations": [
                {"variant": name, **asdict(each)} for name, each in refutations_of(self.specification).items()
            ],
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
            ("Fairness", [(_format_condition(each), "") for each in fields["fairness"]]),
            ("Invariants", [(each["invariant"], each["what"]) for each in fields["invariants"]]),
            ("Liveness properties", [(each["formula"], each["what"]) for each in fields["goals"]]),
            (f"Initial states ({fields['initial_states']:,})", [(line, "") for line in self._initial_lines()]),
            (
                "Final states",
                []
                if fields["final_states"] is None
                else [(getattr(self.rules.is_final, "__name__", ""), fields["final_states"])],
            ),
            ("Mutants", self._mutant_rows()),
        ):
            if rows:
                yield Text(f"\n{heading}", style="bold")
                yield indented([f"{name}: {what}" if what else name for name, what in rows])
        yield Text("\nStates", style="bold")
        if fields["starts"]:
            yield indented([f"Starting states for --start: {', '.join(fields['starts'])}"])
        yield from (Text(f"    {escape(line)}", no_wrap=True, overflow="ellipsis") for line in self.states)

    def _mutant_rows(self) -> list[tuple[str, str]]:
        """Return the descriptions of the mutants, and their names by the recorded search that refutes them."""
        mutants, refutations = self.specification.broken, refutations_of(self.specification)
        names_by_search: dict[str, list[str]] = {}
        for name, found in refutations.items():
            names_by_search.setdefault(_format_search(found), []).append(name)
        is_short = len(refutations) <= DESCRIBED_MAX
        return [
            *((name, summary_line(each)) for name, each in mutants.items() if is_short or name == self.mutant),
            *((f"refuted with {search}", ", ".join(names)) for search, names in names_by_search.items()),
        ]

    def _initial_lines(self) -> list[str]:
        """Return the first few initial states, if there are several."""
        states = self.rules.initial_states
        more = [f"and {len(states) - LISTED_MAX:,} more"] if len(states) > LISTED_MAX else []
        return [*map(format_value, states[:LISTED_MAX]), *more] if len(states) > 1 else []


def draw_states(rules: Rules) -> list[str]:
    """Draw the state graph as a forest of first discoveries, unless it has more than `DRAWN_MAX` states."""
    try:
        with showing_run(rules):
            checked_rules = checked(rules)
            states = build_graph(checked_rules, states_max=DRAWN_MAX)
            graph = _graph(states, checked_rules)
    except TooManyStates:
        return [f"There are more than {DRAWN_MAX} states, too many to draw. Try lower --bounds."]
    head = f"{counted(len(graph), 'state')}; each is drawn below the state from which it was first reached."
    return [head, "An arrow lists further successors.", *nx.generate_network_text(graph, sources=list(states.initial))]


def _format_search(found: Refutation) -> str:
    """Format the options of `spec explore` that refute a mutant, and what they show about the original."""
    options = f"--bounds {format_bounds(found.bounds)}"
    options += f" --start {found.start}" if found.start else ""
    options += " --refinement" if found.invariant == REFINES else ""
    if found.states is None:
        return f"{options} (scripted; original not checked)"
    return f"{options} (original upheld in {counted(found.states, 'state')})"


def _format_fairness(fairness: str) -> str:
    return f" ({fairness}ly fair)" if fairness else ""


def _format_condition(condition: Mapping[str, Any]) -> str:
    """Format a fairness condition, such as `weakly fair for each process: look or enter`."""
    each = f"for each {' and '.join(condition['per'])}" if condition["per"] else "as a whole"
    return f"{condition['fair']}ly fair {each}: {' or '.join(condition['actions'])}"


def _graph(states: Graph, rules: Rules) -> nx.DiGraph[int]:
    graph: nx.DiGraph[int] = nx.DiGraph()

    def add_state(state: int, origin: object) -> None:
        is_final = rules.is_final is not None and rules.is_final(states.states[state])
        graph.add_node(state, label=f"{state} {origin}".rstrip() + " (final)" * is_final)

    for state in states.initial:
        add_state(state, format_value(states.states[state]) if len(states.initial) > 1 else "")
    for state in range(len(states.states)):
        for successor, label in states.successors(state):
            if successor not in graph:
                add_state(successor, states.steps[label])
                graph.add_edge(state, successor)
        if others := sorted({successor for successor, _ in states.successors(state)} - set(graph[state])):
            graph.nodes[state]["label"] += f"  → {', '.join(map(str, others))}"
    return graph
