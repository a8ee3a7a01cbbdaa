"""Benchmark trace validation on Raft traces of growing length, and count the mutations that it detects.

python benchmarks/traces.py
"""

from __future__ import annotations

import gc
import re
import sys
import time
from typing import Final

from msgspec.structs import replace

from upheld.checkers.traces import trace_verdict, validate
from upheld.checkers.traces.logs import notes
from upheld.checkers.traces.mapping import open_log
from upheld.checkers.traces.mutations import run_mutations
from upheld.checkers.verdict import verdict_name
from upheld.claims.consensus.raft import SETTINGS, SYSTEM
from upheld.harness.plan import Fault, Phases, PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.trace import Trace
from upheld.impl.node import MS, SECOND
from upheld.specs.maps.raft_log import MAP

SECONDS: Final = (1, 10, 100)
"""The durations of the runs. Each second produces about a thousand events."""


def main() -> int:
    """Print both measurements. Return 1 if a trace is rejected."""
    print(f"{'events':>9}{'terms':>7}{'CPU s':>8}{'per 1,000':>11}")
    for seconds in SECONDS:
        trace = trace_of(seconds)
        gc.collect()
        begun = time.process_time()
        verdict = trace_verdict(validate(*open_log(MAP, notes(trace))))
        took, events = time.process_time() - begun, verdict.evidence["events"]
        print(
            f"{events:>9,}{len(trace.of_kind('leads')):>7}{took:>8.2f}{1000 * took / events:>11.3f}  {verdict_name(verdict)}"
        )
        if verdict_name(verdict) != "upheld":
            return 1
    mapping, read = open_log(MAP, notes(trace_of(1)))
    log = list(read)
    found = run_mutations(mapping, log, count=len(log))
    print(f"\n{found.noticed:,} of {found.noticed + len(found.missed):,} mutations were detected; missed:")
    for change in found.missed:
        event = log[int(re.findall(r"\d+", change.replace(",", ""))[0]) - 1]
        print(f"  {change}: {event['node']} {event['kind']}")
    return 0


def trace_of(seconds: int) -> Trace:
    """Return the trace of a three-node run whose leader crashes once per second."""
    end_ns = seconds * SECOND
    puts = [
        PlannedOperation(client=number % 4, at_ns=at_ns, action="put", key="x", argument=number)
        for number, at_ns in enumerate(range(0, end_ns, 8 * MS))
    ]
    crashes = [
        Fault(fault="crash", nodes=("leader",), at_ns=at_ns, undo_after_ns=200 * MS)
        for at_ns in range(SECOND // 2, end_ns, SECOND)
    ]
    calm = generate_plan(SYSTEM, workload="key-value", profile="calm", seed=0, nodes=3, settings=SETTINGS)
    phases = Phases(end_ns, end_ns + SECOND, end_ns + SECOND, end_ns + 2 * SECOND)
    plan = replace(calm, operations=tuple(puts), faults=tuple(crashes), links={}, disks={}, phases=phases)
    return run_plan(plan, SYSTEM).evidence.trace


if __name__ == "__main__":
    sys.exit(main())
