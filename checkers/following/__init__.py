"""Online linearizability checking of a history that is still being recorded.

The checker holds only the recent operations, the state of each object and pending updates.

See docs/reference/check-files.md.
"""

from .follower import Follower

__all__ = ("Follower",)
