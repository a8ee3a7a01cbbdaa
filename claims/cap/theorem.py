"""The CAP theorem as the guide states it, held against what systems give up in a partition."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

from ...checkers.linearizability import Linearizable
from ...checkers.verdict import Anomaly, Refuted, Verdict, all_of, on_history
from ...specs.objects import AppendList, KeyValue
from ..claim import Claim, Derived, Trials
from .checkers.availability import SilentWithoutQuorum
from .checkers.simultaneity import Simultaneous
from .classes import answers_in_time, classes_of, something_is_given_up

GUIDE: Final = "guide, 1, Why Only Two Out of Three"
MUST_CHOOSE: Final = f"{GUIDE}: 'When a network partition occurs (nodes can't communicate), you must choose'"


def no_more_is_given_up(found: Mapping[str, Verdict]) -> Verdict:
    """Whether every system keeps what it may keep."""
    measured = classes_of(found)
    careless = [name for name, kept in measured.items() if kept == "neither"]
    if careless:
        given_up = found[f"cap.experiment.{careless[0]}"].evidence["given_up"]
        story = (
            f"In one partition {careless[0]} gave up consistency:",
            *(f"  {line}" for line in given_up["consistency"]["story"]),
            "In another one it gave up availability:",
            *(f"  {line}" for line in given_up["availability"]["story"]),
        )
        return Refuted(Anomaly("neither", story), checker="cap", evidence={"classes": measured})
    return something_is_given_up(found)


_claim: Final = partial(Claim, chapter="cap")
_of_raft: Final = partial(Trials, system="raft-kv", workload="key-value", faults="calm")
_experiment: Final = partial(Trials, workload="experiment", faults="partition")

CLAIMS: Final = (
    _claim(
        id="cap.experiment",
        statement="In a partition every system gives up consistency or availability.",
        source=MUST_CHOOSE,
        by=Derived(claims=("cap.experiment.*",), judge=something_is_given_up),
        variants=("reference", "as-written", "as-meant"),
    ),
    _claim(
        id="cap.must_choose",
        statement="In a partition every system keeps consistency or availability.",
        source=MUST_CHOOSE,
        by=Derived(claims=("cap.experiment.*",), judge=no_more_is_given_up),
        variants=("as-stated",),
        required=False,
    ),
    _claim(
        id="cap.same_data_same_time",
        statement="All nodes see the same data at the same time.",
        source="guide, 1, Understanding the CAP Theorem: 'All nodes see the same data at the same time'",
        by=_of_raft(Simultaneous()),
        variants=("as-stated",),
        required=False,
    ),
    _claim(
        id="cap.consistency_rejects",
        statement="On a side of a partition without a quorum a system that keeps consistency answers nothing.",
        source=f"{GUIDE}: 'Consistency: Reject requests to maintain data consistency'",
        by=_experiment(SilentWithoutQuorum(), system="bank"),
        variants=("reference", "as-written", "as-meant"),
        killers=("commits-without-quorum",),
    ),
    _claim(
        id="cap.availability_stale",
        kind="sometimes",
        statement="Because of a partition a system that keeps availability answers with stale data.",
        source=f"{GUIDE}: 'Availability: Accept requests but may serve stale data'",
        by=_experiment(on_history(Linearizable(AppendList("post"))), system="feed", blames=frozenset({"partition"})),
        variants=("reference", "as-written", "as-meant"),
    ),
    _claim(
        id="cap.single_node_ca",
        statement="A single node is linearizable and answers everything: no partition can cut it in two.",
        source="guide, 1, `ChooseSystem`: 'CA System - Single node database'",
        by=_of_raft(
            all_of(on_history(Linearizable(KeyValue())), answers_in_time), settings={"sessions_max": 1000}, nodes=1
        ),
        killers=("reads-cache",),
    ),
)
