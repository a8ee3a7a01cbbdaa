"""The conformance suites for CRDT libraries.

The user writes an adapter (`impl.conformance.crdts.adapter`), and `replica` hosts it in the simulator. Replicas send
nothing by themselves. Each delivery is an operation of the plan (`workload`), so shrinking removes deliveries as it
removes edits, and what remains is a short list of adapter calls (`explain`).
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
