"""Count the directed runs that find a bug which needs two threads to overlap. It needs Go, and Linux on x86-64.

    python benchmarks/directed_runs.py [--runs 200]

A change that makes executables cheaper may also hide their bugs, so compare the counts before and after it.

The server is one prebuilt node of examples/go_servers/store, which lets a read see a write that it is still syncing.
That happens only if Go's monitor thread hands the processor to another thread during the sync. Four clients use one key
densely, and the node loses power after one of its first three replies during a sync. The runs alternate between a fast
disk and a slow one.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
from collections import Counter
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from msgspec.structs import replace

import upheld
from upheld.claims.registry import open_registry
from upheld.harness.plan import Delay, Disk, Fault, Link, Occurrence, Phases, Plan, PlannedOperation

BENCHMARKS = Path(__file__).resolve().parent
SERVER = BENCHMARKS.parent / "examples" / "go_servers" / "store"
SERVICE = BENCHMARKS / "lib" / "prebuilt" / "store_node.py"

MILLISECOND = 10**6
SYNCS_NS = (MILLISECOND // 10, MILLISECOND)
LINK = Link(delay=Delay(min_ns=MILLISECOND // 20, max_ns=MILLISECOND // 2))
CLIENTS = 4
OPERATIONS = 16
BURST_NS = range(200 * MILLISECOND, 220 * MILLISECOND)
FINAL_READ_NS = 500 * MILLISECOND
PHASES = Phases(600 * MILLISECOND, 700 * MILLISECOND, 800 * MILLISECOND, 900 * MILLISECOND)


def direct_plan(drawn: Plan, seed: int, sync_ns: int) -> Plan:
    """Return a plan with the environment of a drawn one, whose operations and fault aim at the bug."""
    rng = Random(seed)
    times_ns = sorted(rng.choice(BURST_NS) for _ in range(OPERATIONS))
    operations = []
    for number, at_ns in enumerate(times_ns):
        if number % 2:
            operations.append(PlannedOperation(number % CLIENTS, at_ns, "get", "x", node="n1"))
        else:
            operations.append(PlannedOperation(number % CLIENTS, at_ns, "put", "x", number + 1, node="n1"))
    operations.append(PlannedOperation(0, FINAL_READ_NS, "get", "x", node="n1"))

    reply = Occurrence("n1", "reply_during_sync", 1 + seed % 3)
    crash = Fault(fault="crash", cause="power-loss", on=reply, after_ns=1, undo_after_ns=0)
    return replace(
        drawn,
        seed=seed,
        operations=tuple(operations),
        faults=(crash,),
        links={"*": LINK},
        disks={"*": Disk(sync_ns=sync_ns)},
        settings={**drawn.settings, "power_loss": True},
        phases=PHASES,
    )


def count_refuted(runs: int) -> None:
    """Print how many of the runs find the bug, for each disk and in total."""
    made: Counter[int] = Counter()
    refuted: Counter[int] = Counter()
    with TemporaryDirectory() as folder:
        command = ["go", "build", "-trimpath", "-buildvcs=false", "-o", folder]
        subprocess.run(command, cwd=SERVER, env={**os.environ, "CGO_ENABLED": "0"}, check=True)
        origin = shutil.copy(SERVICE, folder)
        system = open_registry([origin]).system(origin)
        drawn = upheld.generate_plan(system, faults="calm")
        for seed in range(runs):
            sync_ns = SYNCS_NS[seed % len(SYNCS_NS)]
            history = upheld.run_plan(direct_plan(drawn, seed, sync_ns), system).evidence.history
            made[sync_ns] += 1
            refuted[sync_ns] += isinstance(upheld.check_linearizability(history, "kv"), upheld.Refuted)
    for sync_ns, count in made.items():
        print(f"syncs of {sync_ns / MILLISECOND} ms: {refuted[sync_ns]} of {count} runs find the bug")
    print(f"in total: {refuted.total()} of {runs}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=200)
    count_refuted(parser.parse_args().runs)


if __name__ == "__main__":
    main()
