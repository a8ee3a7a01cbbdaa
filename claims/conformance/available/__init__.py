"""The suite for a store that stays available during a partition.

A node may neither refuse nor redirect a request, whatever the faults. The client repeats an unanswered `Get` at the
same node. Simultaneous writes may reach different nodes at the same clock reading. Replicas must converge without
further reads or writes, so they need retransmission or anti-entropy. A run has at most 48 keys, so keep the batches of
a repair smaller than 40. A run with that many gets one more timeout to converge for each key and peer.

The checker of session guarantees looks for one order of all writes, in which each read returns the last write of its
key that it sees. Without `monotonic-reads`, no client can observe `monotonic-writes` or `writes-follow-reads`. Only
`writes-follow-reads` keeps a put from losing to a value that its client had read, as it may with skewed clocks. The
reference implementation has `read-your-writes` and `monotonic-reads`.

All claims are black-box:

- `available`: during a lasting partition or crash, every live node serves every request within `client_timeout_ns`.
- `monotonic_writes`, `writes_follow_reads`: the guarantee holds together with the declared guarantees before it. A run
  counts only if a client read a write of another replica before the final reads.
- `converges`: `recovery_ns` after the heal and the last put, all replicas return the same values.
- `durable`: by then, a key with an acknowledged put has a value, and not one that a later put at the same replica
  overwrote.
- `recovers`: within `recovery_ns` of the heal, requests succeed again.
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
