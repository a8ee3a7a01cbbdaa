"""The test harness: runs a system, injects faults, records histories and traces, and shrinks failures.

The worlds and commands share these modules:

- `world` defines the interface of a world. Its `SavedRun` reads a saved run of any world.
- `traits` declares how campaigns test each kind of system.
- `probes` builds the requests that try every action after the heal.
- `witnesses` distinguishes the witness of a *sometimes* claim from a failure.
- `regression` prints a saved failure as a test.
- `temporary_space` reports a full temporary folder.
- `platform_support` refuses a feature that needs Linux or POSIX on other platforms.
"""
