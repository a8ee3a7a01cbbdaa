"""One run of a program under a workload: how it is made, judged and kept."""

from __future__ import annotations

import dataclasses
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal

from msgspec.structs import replace

from ...checkers.maelstrom import misbehaviour, with_availability
from ...checkers.verdict import Refuted, Undecided, Verdict, describe
from ...histories.event import PHASES
from ...histories.files import write_history
from ...histories.history import History, HistoryBuilder
from ...impl.node import Context
from ..campaigns.store import Store, write_atomically
from ..plan import Expectation, Plan, Program
from ..programs.host import Programs
from ..simulator.run import Run, run_plan
from ..system import Budget, System, Variant
from .plans import SYSTEM, terms_of
from .services import SERVICES, Fields
from .topologies import neighbours
from .workloads import workload_named

LAST_LINES: Final = 6


@dataclass(frozen=True)
class ProgramRun:
    """A run, its verdict, what each node wrote to its standard error, and how many processes it took."""

    run: Run
    verdict: Verdict
    logs: dict[str, bytes]
    starts: int

    @property
    def program(self) -> Program:
        """What was run."""
        assert self.run.plan.program is not None
        return self.run.plan.program

    @property
    def anomaly(self) -> str:
        """Its kind; "" where there is none."""
        return self.verdict.anomaly.kind if isinstance(self.verdict, Refuted) else ""

    @property
    def last_words(self) -> list[str]:
        """The end of the log of a node that has ended by itself, or has not started."""
        if not isinstance(self.verdict, Refuted) or self.anomaly not in {"node-exited", "not-started"}:
            return []
        log = self.logs[self.verdict.anomaly.facts[0].node]
        return [line.decode(errors="replace") for line in log.splitlines() if line.strip()][-LAST_LINES:]


def run_program(
    plan: Plan,
    *,
    trace: Literal["notes", "full"] = "notes",
    takes_offer: bool = False,
    history: HistoryBuilder | None = None,
) -> ProgramRun:
    """Run a plan, up to the first misbehaviour, and judge it; the options are those of `run_plan` and `Programs`.

    Raises:
        Ungoverned: the time of the program cannot pass as the plan says.
        UsageError: the plan makes no sense.
    """
    workload, terms = workload_named(plan.workload), terms_of(plan)

    def greetings(context: Context) -> list[Fields]:
        if plan.workload != "broadcast":
            return []
        return [{"type": "topology", "topology": neighbours(terms.topology, context.peers)}]

    host = Programs(greetings, takes_offer=takes_offer)
    variant = Variant(
        nodes=host.node, client=workload.client, workloads={}, services=SERVICES, host=host, drops_late=True
    )
    system = System(name=SYSTEM, variants={"reference": variant}, budget=Budget())
    run = run_plan(plan, system, trace=trace, watch=lambda note: note.kind == "misbehaved", history=history)
    verdict: Verdict | None = misbehaviour(run.evidence)
    if verdict is None and run.findings:
        advice = " --events-max allows more" if "cut off" in run.findings[0] else ""
        verdict = Undecided(run.findings[0] + advice, checker="protocol")
    if verdict is None:
        seen = run.evidence.history
        verdict = with_availability(workload.check(seen, terms.consistency), seen, terms.availability)
    return ProgramRun(run, verdict, host.logs, host.starts)


def keep(made: ProgramRun, store: Store, name: str) -> Path:
    """Keep it as any other run, with the logs, and the history also as Elle reads it; answers its folder."""
    plan, program = made.run.plan, made.program
    home = os.path.relpath(program.home, store.root.resolve() / SYSTEM / name)
    expect = Expectation(
        "" if program.time == "real" else made.run.digest, {plan.workload: made.anomaly} if made.anomaly else {}
    )
    run = dataclasses.replace(made.run, plan=replace(plan, program=replace(program, home=home), expect=expect))
    folder = store.keep(name, run, [{"claim": plan.workload, **describe(made.verdict)}])
    if events := [event for event in run.evidence.history if event.process != PHASES]:
        write_history(
            History.of_events(events, header=run.evidence.history.header), folder / "history.edn", format="edn"
        )
    for old in folder.glob("n*.log"):
        old.unlink()
    for node, log in made.logs.items():
        write_atomically(folder / f"{node}.log", log)
    return folder
