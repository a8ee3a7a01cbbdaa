"""The suite for a sharded store whose shards move between nodes.

The client repeats a put or a move only after a `Redirect`, and pauses if that names no node. Messages between nodes can
be duplicated and arrive seconds late, when the shard has moved on. A history shows a move as `move(KEY, NODE)`, with a
key of the shard.

- `move_loses_nothing`: gets and puts are linearizable under moves and faults. A run counts only if a node returned a
  value that another node had acknowledged.
- `moves_take_effect`: a shard is served by its first owner or, from `recovery_ns` after a move, by the target.
- `fault_isolation`: after some moves, one node crashes for good. From `recovery_ns` later, the owners of the other
  shards serve every request with current data.
- `recovers`: within `recovery_ns` of the heal, gets, puts and moves succeed again, and acknowledged moves are complete.
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
