"""Builds the anomaly of a counterexample. The Python implementation refutes it again, and its reasons become the text."""

from __future__ import annotations

from typing import Final

from ...graphs import Edge
from ...verdict import Anomaly
from ..encoding import Encoding
from ..levels import Level
from ..reference.dependencies import Cycle, orders_behind
from ..reference.reads import Observations, ReadAnomaly
from .counterexample import Counterexample
from .hints import hints_on
from .names import classify, name_with_predicates, summarize
from .sentences import Sentences
lazy from ..reference.search import Search, StepLimitReached

LINES_MAX: Final = 30
"""The number of transactions, of edges and of inferred orders that an explanation lists."""
EXPLAIN_STEPS_MAX: Final = 3_000_000
STEPWISE_PAIRS_MAX: Final = 100


def explain(example: Counterexample, level: Level) -> Anomaly:
    """Return the anomaly by which a counterexample violates a level."""
    observed = Observations(example.table, allows_dirty_reads=level.allows_dirty_reads)
    order, edges, reasons = [*range(len(example.table))], tuple[Edge, ...](), list[str]()
    sentences = Sentences(example, observed, order)
    if read := next(observed.anomalies(), None):
        kind, summary, keys = read.kind, sentences.read_anomaly(read), {observed.key[read.read]}
        reasons += hints_on(read, example)
    elif cycle := _derive_cycle(observed, level):
        order = [*dict.fromkeys((*(edge.before for edge in cycle), *order))]
        inferred = [each for each in orders_behind(cycle) if each.otherwise]
        premises = [each.otherwise for each in inferred]
        sentences, kind = Sentences(example, observed, order), classify(cycle, premises, level, observed.updaters)
        kind = name_with_predicates(kind, cycle, premises, example)
        summary = summarize(kind, [*dict.fromkeys(sentences.name[edge.before] for edge in cycle)])
        events = [each.invocation for each in example.operations]
        edges = tuple(Edge(events[edge.before], events[edge.after], edge.kind, sentences.edge(edge)) for edge in cycle)
        keys = {edge.key for each in (cycle, *premises) for edge in each if edge.key is not None}
        reasons += _section("These dependencies form a cycle:", [edge.reason for edge in edges])
        reasons += _section(
            "The order of the writes is inferred:", [*dict.fromkeys(map(sentences.inferred_order, inferred))]
        )
        reasons += sentences.commits()
    else:
        kind, keys = "no-version-order", {*observed.key}
        summary = "Every order of these transactions' writes has a forbidden cycle; the cases are too many to list."
    reasons += _section("The other values shown come from:", sentences.unlisted_writes(keys, LINES_MAX))
    explanation = (summary, *sentences.transactions(keys, LINES_MAX), *reasons)
    operations = tuple(example.operations[number] for number in order)
    return Anomaly(kind, explanation, operations, example.history(), edges=edges or None)


def explain_final_read(encoding: Encoding, anomaly: ReadAnomaly) -> Anomaly:
    """Return the anomaly for a violation of durability."""
    steps = [anomaly.read, *anomaly.others]
    example = Counterexample(encoding, encoding.table, sorted({*encoding.table.owner[steps].tolist()}))
    read, *others = map(example.origin.index, steps)
    observed = Observations(example.table, allows_dirty_reads=True)
    sentences = Sentences(example, observed, range(len(example.table)))
    explanation = (
        sentences.read_anomaly(ReadAnomaly(anomaly.kind, read, tuple(others))),
        *sentences.transactions({observed.key[read]}, LINES_MAX),
        "At every level, a final read must reflect the commits and aborts that completed before it.",
    )
    return Anomaly(anomaly.kind, explanation, tuple(example.operations), example.history())


def _derive_cycle(observed: Observations, level: Level) -> Cycle:
    """Return a forbidden cycle that begins with an rw edge if it has one, or no edges if the step limit was reached."""
    try:
        cycle = Search(observed, level, EXPLAIN_STEPS_MAX, STEPWISE_PAIRS_MAX).run()
    except StepLimitReached:
        return ()
    assert cycle, "the two implementations disagree about a counterexample"
    start = min(range(len(cycle)), key=lambda at: (cycle[at].kind != "rw", cycle[at].before))
    merged = [cycle[start]]
    for edge in (*cycle[start + 1 :], *cycle[:start]):
        if edge.kind == merged[-1].kind and edge.kind in {"session", "realtime"}:  # both are transitive
            merged[-1] = merged[-1]._replace(after=edge.after)
        else:
            merged.append(edge)
    return merged


def _section(heading: str, lines: list[str]) -> list[str]:
    more = [f"and {len(lines) - LINES_MAX:,} more"] * (len(lines) > LINES_MAX)
    return [heading, *(f"  {line}" for line in (*lines[:LINES_MAX], *more))] if lines else []
