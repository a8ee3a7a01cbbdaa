"""Tests real servers on this machine: starts them, runs clients, injects faults, and always stops them.

`starting` starts a `cluster`: each `node` runs under a `supervisor`, and a `proxy` carries the traffic between nodes.
`generation` generates a plan. `run` executes it in real time with `clients` and `faults`, and `verdicts` checks the
result. `world` saves and replays the runs of `upheld live`.
"""
