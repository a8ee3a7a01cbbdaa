"""Trace validation against the state graph of a TLA+ model."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace

from ...checkers.coverage import add_entries
from ...checkers.traces.mapping import TraceMapping
from ...checkers.traces.state_graphs import StateGraph
from ...checkers.verdict import Refuted, Undecided, Verdict, finding_fields
from ...histories.coverage import CoverageEntry
from ...usercode.loading import load_object
from ..tla.graphs import dump_graph
from ..tla.tlc import TlaModel
from .sources.labels import LabelOptions
from .sources.tlc_source import source_of_graph


def check_against_model(
    model: TlaModel,
    mapping: TraceMapping,
    check: Callable[[], Verdict],
    *,
    labels: str | None,
    states_max: int | None,
    accept: Collection[str],
) -> Verdict:
    """Make the model's graph the protocol of `mapping`, and return the verdict of `check` within the graph's limits.

    Raises:
        UsageError: TLC cannot dump the graph, or the mapping failed.
    """
    options = LabelOptions(function=None if labels is None else load_object(labels, default="labels"))
    dump = dump_graph(model, states_max, checks_invariants=True)
    source = source_of_graph(dump.graph, options)
    graph = StateGraph(
        model.path.name,
        [each.target for each in source.initial()],
        source.actions,
        source.variables,
        lambda node: [(each.action, tuple(each.arguments.values()), each.target) for each in source.transitions(node)],
        unnamed=model.next_state_names,
        violations=dump.violations,
    )
    graph.attach_to(mapping)
    verdict = replace(check(), model=model.path.name)
    if isinstance(verdict, Refuted):
        verdict = _within_bounds(verdict, model, has_reached_end=graph.has_reached_end)
        return add_entries(verdict, dump.coverage, accept=accept)
    if omitted := [action for action, is_given in graph.with_arguments.items() if not is_given]:
        note = f"the mapping never gave the arguments of {', '.join(omitted)}, so any were allowed"
        verdict = replace(verdict, notes=(*verdict.notes, note))
    entries = dump.coverage + [
        CoverageEntry(
            kind="property", name=name, treatment="ignored", reason="is checked only by `upheld spec explore`"
        )
        for name in model.configuration.text_of("PROPERTY").split()
    ]
    if graph.unlabeled:
        reason = f"TLC labels edges only {', '.join(graph.unlabeled)}, so they were allowed for any arguments or action"
        remedy = "pass --labels; a TLC of March 2025 or later also writes most arguments"
        entries.append(
            CoverageEntry(kind="field", name="arguments", treatment="unchecked", reason=reason, remedy=remedy)
        )
    return add_entries(verdict, entries, accept=accept)


def _within_bounds(verdict: Refuted, model: TlaModel, *, has_reached_end: bool) -> Verdict:
    """Return a refutation with the constants that it holds for, or undecided if the graph may lack the log's steps."""
    text_of, path = model.configuration.text_of, model.configuration.path
    if text_of("ACTION_CONSTRAINT"):
        reason = f"ACTION_CONSTRAINT {text_of('ACTION_CONSTRAINT')} may have removed a step of the log; remove it from"
    elif text_of("CONSTRAINT") and has_reached_end:
        reason = f"the log may have left CONSTRAINT {text_of('CONSTRAINT')}, where the graph ends; widen it in"
    elif constants := text_of("CONSTANT"):
        note = f"the model has {constants}; if the run went beyond these bounds, it need not be a bug: raise them in"
        return replace(verdict, notes=(*verdict.notes, f"{note} {path}"))
    else:
        return verdict
    return Undecided("\n".join((f"{reason} {path}", *verdict.anomaly.explanation)), **finding_fields(verdict))
