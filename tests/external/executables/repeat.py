"""repeat.py FILE:NAME PLAN TIMES: print the digest of each run, with a hash of its trace, output and system calls."""

import hashlib
import sys
from pathlib import Path

import msgspec

from upheld import run_plan
from upheld.harness.campaigns.determinism import load_system, take_snapshot
from upheld.harness.plan import read_plan

origin, plan, times = sys.argv[1:]
system = load_system(f"{origin}:SYSTEM")
for _ in range(int(times)):
    snapshot = take_snapshot(run_plan(read_plan(Path(plan)), system, trace="full"))
    assert snapshot.calls
    sys.stdout.write(f"{snapshot.digest}:{hashlib.sha256(msgspec.msgpack.encode(snapshot)).hexdigest()}\n")
