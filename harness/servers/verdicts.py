"""What a run on servers shows: the verdict on its history, with the faults beside it, and all that was not done."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from ...checkers.assess import assess
from ...checkers.assessment import Question
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, describe, finding_of
from ...histories.files import read_history
from ...histories.formats import trace
from ...histories.trace import Trace
from ...specs.model import Model, acknowledgements, model_name
from ..campaigns.store import write_atomically
from ..modules import as_typed
from ..threads.client import weighed
from .drawing import NAMED, fault_names
from .run import LiveRun
from .story import fault_in_words, story_with_faults


def judged(run: LiveRun, question: Question, model: Model[Any], left_out: Mapping[str, str]) -> Verdict:
    """The verdict on a run that has ended; it is written beside the history, as for any run of a store.

    Args:
        run: what was done.
        question: what is asked of its history.
        model: that of the question.
        left_out: why, for each kind of fault that could not be done.
    """
    history, folder = read_history(run.path), run.path.parent
    reads = any(each.action not in acknowledgements(model) for each in run.plan.operations)
    verdict = _with_faults(weighed(assess(history, question).verdict, history, run.answers, reads=reads), run, left_out)
    notes = run.world.network.bypasses[:1]
    if notes:
        verdict = _doubted(verdict, "some traffic went past the faults")
    if run.world.leaderless:
        notes.append(f"no server said that it leads, so n1 was hit by {', '.join(dict.fromkeys(run.world.leaderless))}")
    for node in run.world.nodes.values():
        node.is_running()
        notes += node.deaths[:1]
    notes.append("this was real time: the same plan may end otherwise")
    if not isinstance(verdict, Upheld):
        notes.append(f"plan, history and logs are in {as_typed(folder)}")
    verdict = replace(verdict, notes=(*verdict.notes, *notes))
    told = [{"claim": question.consistency or model_name(model), **describe(verdict)}]
    write_atomically(folder / "trace.jsonl", b"".join(trace.write(Trace())))
    write_atomically(folder / "verdicts.json", msgspec.json.format(msgspec.json.encode(told)) + b"\n")
    return verdict


def _with_faults(verdict: Verdict, run: LiveRun, left_out: Mapping[str, str]) -> Verdict:
    """It is upheld only where each kind of fault that was planned or named has fired, and all was read in the end."""
    named = [NAMED[name].fault for name, is_named in fault_names(run.plan.profile).items() if is_named]
    demanded = dict.fromkeys([*named, *(fault.fault for fault in run.plan.faults)])
    fired = Counter(done.fault.fault for done in run.faults if done.fired)
    notes = [f"faults: {', '.join(f'{many} {kind}' for kind, many in fired.items()) or 'none'}"]
    for reason in dict.fromkeys(left_out.values()):
        kinds = ", ".join(kind for kind in left_out if left_out[kind] == reason)
        notes.append(f"left out: {kinds} ({reason})")
    missing = [kind for kind in demanded if kind not in fired]
    notes += [f"{kind} had no effect: {_why_in_vain(kind)}" for kind in missing if kind not in left_out]
    if idle := [fault_in_words(done.fault) for done in run.faults if not done.fired and done.fault.fault in fired]:
        notes.append(f"without effect: {'; '.join(dict.fromkeys(idle))}")
    if silent := sorted({read.node for read in run.unread}):
        notes.append(f"final reads were not answered by {', '.join(silent)}")
    evidence = {**verdict.evidence, "faults": dict(fired), "left_out": dict(left_out)}
    verdict = replace(verdict, notes=(*verdict.notes, *notes), evidence=evidence)
    if isinstance(verdict, Refuted):
        story = story_with_faults(verdict.anomaly, run.faults)
        return replace(verdict, anomaly=replace(verdict.anomaly, story=story))
    if {read.key for read in run.unread} - {read.key for read in run.read}:
        return _doubted(verdict, "no node answered all final reads, so writes may be lost; `recovery` gives more time")
    if missing or (left_out and not fired):
        return _doubted(verdict, f"the servers never met with {', '.join(missing or left_out)}")
    return verdict


def _doubted(verdict: Verdict, why: str) -> Verdict:
    """Undecided in the place of upheld."""
    if not isinstance(verdict, Upheld):
        return verdict
    return Undecided(f"nothing was wrong, but {why}", **finding_of(verdict))


def _why_in_vain(kind: str) -> str:
    if kind.startswith("clock"):
        return "no server asked libfaketime for the time, as static programs and those in Go never do"
    return "no server was running" if kind in {"pause", "crash", "restart", "power-loss"} else "it hit no traffic"
