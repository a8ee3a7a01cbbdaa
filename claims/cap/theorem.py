"""Claims from the guide's account of the CAP theorem, checked against the behavior of systems under partitions."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

from ...checkers.assess import Linearizable
from ...checkers.verdict import Anomaly, Refuted, Verdict, all_of, on_history
from ...specs.objects import AppendList, KeyValue
from ..availability import UnavailableWithoutQuorum, check_availability
from ..claim import Claim, Derived, Trials
from .checkers.simultaneity import Simultaneous
from .classes import check_classes_known, check_sacrifices_one, classes_of

GUIDE: Final = "guide, chapter 1, Why Only Two Out of Three"
MUST_CHOOSE: Final = f"{GUIDE}: 'When a network partition occurs (nodes can't communicate), you must choose'"


def check_preserves_one(verdicts: Mapping[str, Verdict]) -> Verdict:
    """Check that no system sacrifices both properties. CAP does not promise this: it only rules out preserving both."""
    measured = classes_of(verdicts)
    neither = [name for name, measured_class in measured.items() if measured_class == "neither"]
    if neither:
        violations = verdicts[f"cap.experiment.{neither[0]}"].evidence["given_up"]
        explanation = (
            f"{neither[0]} is neither CP nor AP, which the CAP theorem allows. It violated consistency:",
            *(f"  {line}" for line in violations["consistency"]["story"]),
            "It also violated availability:",
            *(f"  {line}" for line in violations["availability"]["story"]),
        )
        return Refuted(Anomaly("neither", explanation), checker="cap", evidence={"classes": measured})
    return check_classes_known(verdicts)


_claim: Final = partial(Claim, chapter="cap")
_of_raft: Final = partial(Trials, system="raft-kv", workload="key-value", faults="calm")
_experiment: Final = partial(Trials, workload="experiment", faults="partition")

CLAIMS: Final = (
    _claim(
        id="cap.experiment",
        statement="During a partition, each tested system sacrifices consistency or availability.",
        source=MUST_CHOOSE,
        by=Derived(claims=("cap.experiment.*",), checker=check_sacrifices_one),
        variants=("reference", "as-written", "as-meant"),
    ),
    _claim(
        id="cap.must_choose",
        statement="Every system is either CP or AP: none loses both properties during a partition.",
        source=MUST_CHOOSE,
        by=Derived(claims=("cap.experiment.*",), checker=check_preserves_one),
        variants=("as-stated",),
        required=False,
    ),
    _claim(
        id="cap.same_data_same_time",
        statement="All replicas apply each update at the same instant.",
        source="guide, chapter 1, Understanding the CAP Theorem: 'All nodes see the same data at the same time'",
        by=_of_raft(Simultaneous()),
        variants=("as-stated",),
        required=False,
    ),
    _claim(
        id="cap.consistency_rejects",
        statement="During a partition, a CP system completes no operation on a side without a quorum.",
        source=f"{GUIDE}: 'Consistency: Reject requests to maintain data consistency'",
        by=_experiment(UnavailableWithoutQuorum(), system="bank"),
        variants=("reference", "as-written", "as-meant"),
        must_kill=("commits-without-quorum",),
    ),
    _claim(
        id="cap.availability_stale",
        kind="sometimes",
        statement="A partition can make an AP system return stale data.",
        source=f"{GUIDE}: 'Availability: Accept requests but may serve stale data'",
        by=_experiment(on_history(Linearizable(AppendList("post"))), system="feed", blames=frozenset({"partition"})),
        variants=("reference", "as-written", "as-meant"),
    ),
    _claim(
        id="cap.single_node_ca",
        statement="A single node, which cannot be partitioned, is both linearizable and available.",
        source="guide, chapter 1, `ChooseSystem`: 'CA System - Single node database'",
        by=_of_raft(
            all_of(on_history(Linearizable(KeyValue())), check_availability), settings={"sessions_max": 1000}, nodes=1
        ),
        must_kill=("reads-cache",),
    ),
)
