"""The test harness: runs a system, injects faults, records histories and traces, and shrinks failures."""
