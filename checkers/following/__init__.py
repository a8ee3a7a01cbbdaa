"""Online linearizability checking of a history that is still being recorded."""

from .follower import Follower

__all__ = ("Follower",)
