"""Dependency graphs in Graphviz's DOT language."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..histories.event import Missing, Operation
from ..histories.text import escape
from .abbreviation import abbreviate
from .graphs import anomaly_graph
from .verdict import Anomaly

if TYPE_CHECKING:
    import networkx as nx


def to_dot(subject: Anomaly | nx.MultiDiGraph[Any]) -> str:
    """Return the cycle of an anomaly, or the result of `dependency_graph`, in Graphviz's DOT language.

    An edge is dashed if it rests on a version order that no read shows. Its tooltip is its reason, if it has one.
    """
    graph = _labeled(subject) if isinstance(subject, Anomaly) else subject
    lines = [f"{_quote(node)} [label={_quote(data.get('label', node))}]" for node, data in graph.nodes(data=True)]
    for before, after, data in graph.edges(data=True):
        attributes = {
            "label": data.get("kind", "") + (f" {abbreviate(data['data_key'])}" if "data_key" in data else ""),
            "tooltip": data.get("reason", ""),
            "style": "" if data.get("is_observed", True) else "dashed",
        }
        listed = ", ".join(f"{name}={_quote(value)}" for name, value in attributes.items() if value)
        lines.append(f"{_quote(before)} -> {_quote(after)} [{listed}]")
    return "\n  ".join(("digraph dependencies {", "node [shape=box]", *lines)) + "\n}\n"


def label_of(operation: Operation) -> str:
    """Return the label of an operation's node. A transaction has one line for each micro-operation."""
    value = operation.argument if isinstance(operation.result, Missing) else operation.result
    is_transaction = operation.action == "txn" and isinstance(value, tuple)
    steps: Any = value if is_transaction else (value,)
    return "\n".join((f"process {escape(str(operation.process))}: {escape(operation.action)}", *map(abbreviate, steps)))


def _labeled(anomaly: Anomaly) -> nx.MultiDiGraph[Any]:
    graph = (anomaly.graph or anomaly_graph(())).copy()
    for number, each in enumerate(anomaly.operations, 1):
        graph.add_node(each.invocation, label=f"{'T' * (each.action == 'txn')}{number}, {label_of(each)}")
    return graph


def _quote(value: object) -> str:
    """Return a DOT string that Graphviz shows literally. It would otherwise expand backslashes and HTML entities."""
    return '"' + str(value).translate({ord("\\"): "\\\\", ord('"'): '\\"', ord("\n"): "\\n", ord("&"): "&amp;"}) + '"'
