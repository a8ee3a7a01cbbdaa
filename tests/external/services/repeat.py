"""`repeat.py FILE PLAN N`: prints the digests of N runs of a plan. It first draws the plan if there is none."""

import sys
from pathlib import Path

from upheld import generate_plan, run_plan
from upheld.claims.registry import open_registry
from upheld.harness.plan import read_plan, write_plan

file, path, repetitions = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
system = open_registry([file]).system(file)
for seed in () if path.exists() else range(20):
    run = run_plan(generate_plan(system, workload="service", profile="partition,crash", seed=seed), system)
    if run.fired.get("partition") and run.fired.get("crash") and sum(run.busy.values()) >= 5:
        path.write_bytes(write_plan(run.plan))
        break
for number in range(repetitions):
    print(run_plan(read_plan(path), system, trace="full" if number % 2 else "notes").digest)  # noqa: T201
