"""A state graph from TLC as a source of behaviors."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from ....histories.coverage import CoverageEntry
from ....histories.errors import UsageError
from ....specs.formats.tlc_graph import DUMP_HINT, TlcGraph, read_tlc_graph
from ....specs.formats.values import FrozenMap
from ...tla.configuration import Configuration
from .labels import DEFAULT_LABEL_OPTIONS, Label, Labeler, LabelOptions, by_position, short_names
from .partial_graphs import incompleteness
from .stored_source import StoredSource, differing_variables


def load_tlc_graph(path: Path | str, options: LabelOptions = DEFAULT_LABEL_OPTIONS) -> StoredSource:
    """Load a graph that TLC wrote with `-dump dot,actionlabels`.

    Raises:
        UsageError: The file cannot be read, or the action of an edge is unknown.
        MalformedHistory: The file is not a complete graph from TLC.
    """
    graph = read_tlc_graph(path)
    reductions, source = _reductions(Path(path)), source_of_graph(graph, options)
    source.coverage = [*reductions, *source.coverage, *incompleteness(graph)]
    return source


def source_of_graph(graph: TlcGraph, options: LabelOptions) -> StoredSource:
    """Return a graph that is known to be exact and complete as a source, or raise `UsageError`."""
    states = graph.states
    labeler = Labeler(options, states[0], graph.path)
    source = StoredSource()
    source.coverage += labeler.coverage()
    for index, state in enumerate(states):
        source.add_state(index, labeler.compared(state))
    differing = differing_variables([source.variables(index) for index in graph.initial])
    for index, arguments in zip(graph.initial, differing, strict=True):
        source.add_initial(Label("init", FrozenMap(arguments)), index)

    # An action that never changes the record of the last step, such as PlusCal's `Terminating`, leaves the record of an
    # earlier step there.
    records = [labeler.record_of(state) for state in states]
    recording = {edge.action for edge in graph.edges if records[edge.source] != records[edge.target]}
    names = short_names({edge.action for edge in graph.edges})
    labels = {
        call: Label(names[call[0]], by_position(call[1]))
        for call in dict.fromkeys((edge.action, edge.arguments) for edge in graph.edges)
    }
    for edge in graph.edges:
        label, where = labels[edge.action, edge.arguments], f"{graph.path}, line {edge.line}"
        if edge.action in recording or not recording:
            label = labeler.from_variables(label, states[edge.target], where)
        label = labeler.from_function(label, states[edge.source], states[edge.target], where)
        if not label.action:
            raise UsageError(f"{where}: the edge does not name its action. {DUMP_HINT}")
        source.add_transition(edge.source, label, edge.target)
    source.coverage += _without_arguments(source, len(states))
    return source


def _without_arguments(source: StoredSource, state_count: int) -> Iterator[CoverageEntry]:
    """Yield an entry for each action whose edges may lack their arguments."""
    ambiguous: set[str] = set()
    for transitions in map(source.transitions, range(state_count)):
        outcomes = Counter(each.action for each in transitions if not each.arguments)
        ambiguous.update(action for action, count in outcomes.items() if count > 1)
    for action in sorted(ambiguous):
        yield CoverageEntry(
            kind="action",
            name=action,
            treatment="interpreted",
            reason="has several outcomes and no arguments in the graph, so any of them is accepted",
            remedy="if it has arguments, pass --labels or --arguments-variable",
        )


def _reductions(path: Path) -> list[CoverageEntry]:
    """Return an entry if a TLC configuration beside the graph merges states, and refuse the graph if all do.

    An edge of such a graph leads to a representative of the next state, so correct code would be refuted. The graph
    itself does not show this.
    """
    configurations = [each for each in sorted(path.parent.glob("*.cfg")) if each.is_file()] if path.is_file() else []
    try:
        sections = {each.name: dict(Configuration.read(each).sections) for each in configurations}
    except OSError:
        return []
    reductions = {name: sorted(each.keys() & {"SYMMETRY", "VIEW"}) for name, each in sections.items()}
    found = [f"{name} has {keywords[0]}" for name, keywords in reductions.items() if keywords]
    if not found:
        return []
    problem = f"{found[0]}, with which an edge does not lead to the exact next state"
    if len(found) == len(sections):
        raise UsageError(
            f"{path}: {problem}; dump the graph without it, or move the graph to another directory if it was"
        )
    remedy = "if the graph was dumped with it, dump it again without, because correct code may be refuted"
    return [CoverageEntry(kind="graph", name=path.name, treatment="interpreted", reason=problem, remedy=remedy)]
