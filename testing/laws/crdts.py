"""The former name of `upheld.testing.contracts.crdts`."""

from __future__ import annotations

from ..contracts.crdts import REPLICAS, TRIES_MAX, Stamp, check_crdt

__all__ = ["REPLICAS", "TRIES_MAX", "Stamp", "check_crdt"]
