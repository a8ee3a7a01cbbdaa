"""The suite for atomic commit and transactions across shards.

For an isolation level with sessions, a session is a client address, and may change nodes. The white-box tier needs a
commit with the votes of two nodes.

- `isolation`, `list_isolation`: the declared level holds, with writes and with appends.
- `all_or_nothing`: after `recovery_ns`, a read has all appends of a committed transaction, none of an aborted one, and
  all or none of any other.
- `commits_uncontended`: without faults, or `recovery_ns` after them, transactions commit if they run the longest
  timeout apart. Without faults, each sees the earlier ones.
- `ac1`, `ac2`: all nodes decide alike, and none reverses its decision. Only runs with a crash while a participant is in
  doubt count.
- `ac3`: no transaction commits despite a no vote, or before a vote.
- `ac4`: if all vote yes and nothing crashes, the coordinator does not abort before `vote_ns`.
- `ac5`: within `recovery_ns` of the heal, every yes voter learns the decision.
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
