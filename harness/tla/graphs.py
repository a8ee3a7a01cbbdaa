"""The complete state graph of a TLA+ model, as TLC dumps it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from ...histories.errors import UsageError
from ...specs.formats.tlc_graph import TlcGraph, read_tlc_graph
from .tlc import TlaModel, TlcOutput, run_tlc

STATES_MAX: Final = 1_000_000

KEPT: Final = ("", "CONSTANT", "INIT", "NEXT", "SPECIFICATION", "ACTION_CONSTRAINT")
"""The sections that define the graph. A violated property would end it early, and SYMMETRY or VIEW would merge states."""


def dump_graph(model: TlaModel, states_max: int | None = None) -> TlcGraph:
    """Return the graph of all states within the model's CONSTRAINT, and their successors.

    The constraint is passed as an ACTION_CONSTRAINT, which TLC evaluates in the state before a step. Thus a state within
    it keeps all its edges, and a state beyond it has none.

    Raises:
        UsageError: TLC is not installed, cannot check the model, or finds more than `states_max` states.
    """
    given, output, states_max = model.configuration, TlcOutput(), states_max or STATES_MAX
    configuration = given.without(*(keyword for keyword, _ in given.sections if keyword not in KEPT))
    configuration = configuration.with_section("ACTION_CONSTRAINT", given.text_of("CONSTRAINT"))
    with TemporaryDirectory(prefix="upheld-graph-", ignore_cleanup_errors=True) as folder:
        path = Path(folder, "graph.dot")
        options = ["-workers", "1", "-deadlock", "-dump", "dot,actionlabels", str(path)]
        run_tlc(replace(model, configuration=configuration), options, output, lambda: output.states > states_max)
        if output.states > states_max:
            reductions = " without SYMMETRY and VIEW" * any(map(given.text_of, ("SYMMETRY", "VIEW")))
            raise UsageError(
                f"{model.path} has more than {states_max:,} states{reductions}, and its graph must fit in memory; "
                f"lower the constants or add a CONSTRAINT in {given.path}, or raise --states"
            )
        if not output.is_complete or not output.states:
            raise output.failure(model)
        return read_tlc_graph(path)._replace(path=f"the graph of {model.path}")
