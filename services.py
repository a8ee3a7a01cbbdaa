"""Tests for unmodified Python services in the deterministic simulator. See docs/services.md.

`upheld run` also takes a service as `module:NAME`, and `upheld verify` writes an HTML report. Workers, dask and results
files work as in other campaigns.

**Conformance suites.** Run `upheld conform SUITE file.py`, or call `conform(SUITE, SERVICE)` in pytest. Besides `get` and
`put`, `perform` gets these actions:

- `delete` and `cas`, with the feature or if `actions` lists them. The argument of `cas` is the expected and the new value.
- `get-local`, with the feature `backup-reads`.
- `move`, in `sharded-store`; list it in `actions`. The argument is the new owner of the key's shard. Only the owner may
  answer, so redirect and do not proxy.
- `txn`, in `transactions`, in place of `get` and `put`. Its steps are `r`, `w` and `append`, and `consistency` gives the
  isolation level.

To declare features, timeouts or cluster sizes, write `Implementation(SERVICE, features=[...], settings={...})` at the top
level. The time scale counts as one of the timeouts, but `raft` and `multi-paxos` need their three settings. The service's
`nodes`, `runs` and `crashed_max` apply, and its `faults` replace the suite's unless they are the default. List
`power-loss` there to test syncs. `targets`, `never_crash` and `initial` are refused, and `must_finish` and `must_recover`
give way to the suite's own claims.

A failed assertion or invariant refutes `no_exceptions`. So does an unhandled built-in exception in a node, unless it is
an `OSError`, `EOFError`, `ValueError` or exception group, which faults can cause.

`linearizable-store` and `available-store` also run the CAP experiment, and print `CP`, `AP` or `neither`. It has 20 runs,
whatever `--runs` says; `--skip 'cap.*'` omits it. A suite also calibrates the service with several runs per cluster
size, and repeats a run to check determinism, which can take 45 s on a busy machine. `time_scale` omits the calibration
runs with a crash.

**The account of a failure** uses this notation:

- `c0>n1 #2`: `c0` sends to `n1` on the second TCP connection of the run.
- `PUT /x '1'`, `200 OK`: an HTTP/1 request or response, with its body and without headers. `body '1'` is a body that was
  sent separately.
- Other quoted text, such as the Redis protocol, has up to 1,000 bytes per segment. Binary data is shown by its size, its
  first bytes and any strings in it.
- `lost: partition; resent, arrives ...`: a fault dropped the data, and a retransmission arrived.
- `arrives late`: data arrives more than 50 ms after it was sent.
- `split on arrival`, `joined on arrival`: the program gets one write in two parts, or two writes together.
- `power loss`: a crash that can lose writes which were not synced. The next lines name each file that it changed.
- A leading vertical bar: a line that the machine printed. It precedes the data that is sent at the same time.

Acknowledgments and retransmissions have no lines of their own. The run's `trace.jsonl` has every segment, with all its
bytes in Base64, and `upheld show --json` has all events in `account`, regardless of filters. `upheld report` has both
the main events and all of them.

**Output** is standard output and standard error. It includes `logging`, warnings, tracebacks and the output of C code,
but no log files. upheld does not configure logging: call `logging.basicConfig(level=logging.INFO)` in `start` to see
more. Each process keeps its first 20,000 lines, of up to 1,000 characters. Colors and memory addresses are removed, and
the machine's folder appears as `/n1`. An exception that asyncio or `socketserver` only prints, or that is caught and
logged as an error, is also recorded as an exception of the run. One that a web framework turns into status 500 without
logging it appears only in the traffic and the output.

**The debugger** stops at the first line of your code after the request arrives, which is usually in your handler. To
see another message being handled, give `--debug-at` the time at which it arrives. If only library code runs at the
event, the machine stops in your innermost frame when it next waits. If `start` has returned, its value is in the
variable `result`. A post-mortem prompt opens at each unhandled exception other than a `ConnectionError`.

- The usual pdb commands work. A breakpoint applies to all threads of that machine, until it crashes.
- The run keeps its digest unless you change the program's state or draw random numbers. A call that would wait raises
  `RuntimeError`.
- `continue` finishes the replay and prints the verdict. `quit`, or the end of the input, exits with status 3.
- The prompt uses standard input and standard error, so you can pipe commands into it.
- A replay does not detect an endless loop in your code. Press Ctrl-C to end it.
"""

# Every simulated machine imports this module, so it must not import the simulator.

from .harness.services.definition import DEFAULT_FAULTS, Service
from .harness.services.machine import Machine, ServiceCall

__all__ = ["DEFAULT_FAULTS", "Machine", "Service", "ServiceCall"]
