"""A reader for the state graphs that TLC writes with `-dump dot,actionlabels`.

Source: `DotStateWriter.java` in TLC. It writes one statement per line, and names each state by its fingerprint:

    -12 [label="x = 0",style = filled]        an initial state
    -12 -> 34 [label="Add(1)",color=...];     an edge; before 2025, the label has no arguments
    34 [label="x = 1",tooltip="x = 1"];       any other state; with several workers, it may follow its edges

Cost: time and memory are linear in the file.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

from ...histories.errors import MalformedHistory
from ...histories.io.sources import Source, open_source
from .tla_values import StateParser, TlaSyntaxError, parse_call
from .values import LIMITS

__all__ = ["Edge", "TlcGraph", "read_tlc_graph"]

DUMP_HINT: Final = "Write the graph with `tlc -dump dot,actionlabels graph.dot Spec.tla`"

_QUOTED: Final = r'"([^"\\]*+(?:\\.[^"\\]*+)*+)'
_HEADER: Final = re.compile(r"(strict )?digraph DiskGraph \{")
_EDGE: Final = re.compile(rf'(-?\d+) -> (-?\d+)(?: \[label={_QUOTED}(".*\];?)?|( \[style="dashed".*)|;)')
_NODE: Final = re.compile(rf'(-?\d+) \[label={_QUOTED}"(?:,tooltip={_QUOTED}")?([^"]*)\];?')
_LAYOUT: Final = re.compile(r"(node|edge) \[|(nodesep|rankdir|color)=|subgraph |\{rank|$")


class Edge(NamedTuple):
    """An edge between two states, which are given by their indices. `action` is empty if the edge has no label."""

    source: int
    target: int
    action: str
    arguments: tuple[Any, ...]
    line: int


class TlcGraph(NamedTuple):
    """A state graph.

    Attributes:
        path: The name of the file in messages.
        states: The variables of each state.
        initial: The indices of the initial states.
        edges: The edges in the order of the file, including repeated ones.
    """

    path: str
    states: list[dict[str, Any]]
    initial: list[int]
    edges: list[Edge]


def read_tlc_graph(path: Path | str) -> TlcGraph:
    """Read a state graph.

    Raises:
        UsageError: The file cannot be read.
        MalformedHistory: It is not a complete graph from TLC.
    """
    with open_source(path, LIMITS) as source:
        return _Reader(source).read()


class _Reader:
    def __init__(self, source: Source) -> None:
        self._source = source
        self._graph = TlcGraph(source.path, [], [], [])
        self._indices: dict[str, int] = {}
        self._calls: dict[str, tuple[str, tuple[Any, ...]]] = {}
        self._parser = StateParser()

    def read(self) -> TlcGraph:
        lines = (line.decode(errors="replace").strip() for line in self._source)
        if not _HEADER.fullmatch(next(lines, "")):
            raise self._error("this is not a state graph from TLC", DUMP_HINT)
        try:
            self._read_statements(lines)
        except TlaSyntaxError as error:
            raise self._error(str(error)) from None
        trailer = "".join(lines)  # an optional legend, and the brace that closes the graph
        if trailer != "}" and not (trailer.startswith("subgraph cluster_legend") and trailer.endswith("}}")):
            raise self._truncated()
        graph = self._graph
        if not graph.initial:
            raise MalformedHistory("the graph has no initial state", path=graph.path, hint="See TLC's output")
        for edge in graph.edges:
            if not (graph.states[edge.source] and graph.states[edge.target]):
                problem = "the edge refers to a state that is not in the file"
                raise MalformedHistory(problem, path=graph.path, line=edge.line, hint=DUMP_HINT)
        return graph

    def _read_statements(self, lines: Iterator[str]) -> None:
        for line in lines:
            if line == "}":
                return
            if not self._source.complete:
                break
            if edge := _EDGE.fullmatch(line):
                source, target, label, label_end, stuttering = edge.groups()
                if label is not None and label_end is None:
                    # The option `constrained` adds edges that leave the model, with the reason on further lines.
                    next((each for each in lines if each.endswith("];")), None)
                elif not stuttering:  # a check of liveness adds a dashed loop to every state
                    self._add_edge(source, target, label or "")
            elif node := _NODE.fullmatch(line):
                if "lightyellow" not in node[4]:  # the color of a state outside the model
                    self._add_state(node[1], node[2], node[3], is_initial="filled" in node[4])
            elif not _LAYOUT.match(line):
                raise self._error(f"expected a state or an edge, found {line[:40]!r}", DUMP_HINT)

    def _add_edge(self, source: str, target: str, label: str) -> None:
        if label not in self._calls:
            self._calls[label] = parse_call(_unescape(label))
        edge = Edge(self._index_of(source), self._index_of(target), *self._calls[label], self._source.number)
        self._graph.edges.append(edge)

    def _add_state(self, fingerprint: str, label: str, tooltip: str | None, *, is_initial: bool) -> None:
        states, index = self._graph.states, self._index_of(fingerprint)
        if states[index]:
            return
        state = self._parser.parse(_unescape(label))
        names = (states[0] or state).keys()
        if state.keys() != names and tooltip:  # with -difftrace, the label has only the variables that changed
            state = self._parser.parse(_unescape(tooltip))
        if not state or state.keys() != names:
            problem = f"the state has the variables ({', '.join(state)}), but the first has ({', '.join(names)})"
            raise self._error(problem, "Run TLC without -difftrace")
        states[index] = state
        if is_initial:
            self._graph.initial.append(index)

    def _index_of(self, fingerprint: str) -> int:
        index = self._indices.setdefault(fingerprint, len(self._indices))
        if index == len(self._graph.states):
            self._graph.states.append({})
        return index

    def _truncated(self) -> MalformedHistory:
        return self._error("the graph is truncated", "Let TLC finish; use smaller constants if it takes too long")

    def _error(self, problem: str, hint: str = "") -> MalformedHistory:
        return MalformedHistory(problem, path=self._source.path, line=self._source.number or None, hint=hint)


def _unescape(label: str) -> str:
    return "\\".join(part.replace("\\n", "\n").replace('\\"', '"') for part in label.split("\\\\"))
