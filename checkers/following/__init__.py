"""Linearizability of a history that is still being written."""

from .follower import Follower

__all__ = ("Follower",)
