"""An explicit-state model checker for protocols: invariants, liveness properties and refinement."""

from .explore import ExplorationResult, explore
from .goals import check_goals, liveness_verdict
from .graph import build_graph
from .liveness import find_lasso
from .refinement import with_refinement_check
from .simulate import Simulation, simulate
from .verdicts import invariant_verdict

Explored = ExplorationResult
graph_of = build_graph
judged = invariant_verdict
judged_goal = liveness_verdict
miss = find_lasso
watched = with_refinement_check

__all__ = [
    "ExplorationResult",
    "Explored",
    "Simulation",
    "build_graph",
    "check_goals",
    "explore",
    "find_lasso",
    "graph_of",
    "invariant_verdict",
    "judged",
    "judged_goal",
    "liveness_verdict",
    "miss",
    "simulate",
    "watched",
    "with_refinement_check",
]
