"""Tests real servers: starts them or attaches to them, runs clients, injects faults, and always cleans up.

`starting` builds a `cluster`. Each `node` runs on one of the `hosts`: this machine, where a `supervisor` owns its
processes, possibly in one of the `namespaces`, or a `remote` machine. The `network` between the nodes is either
`proxied` or cut by a `firewall`. `generation` draws a plan, and `run` executes it in real time with `clients`, the
`nemesis` and `final_reads`. `verdicts` checks the history and the `evidence` that the faults took effect. `world` saves
and replays the runs of `upheld live`.

`triggered` has the faults that last until the cluster has reacted. `probes` reads the latest writes back around a
fault, before a new write can hide a loss.
"""
