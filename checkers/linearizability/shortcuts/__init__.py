"""Shorter ways for a search that takes long: a repaired or swept order, and a start near the point where it is stuck."""

from .attempts import Widened
from .turns import refuted_near, searched, searched_widely

__all__ = ("Widened", "refuted_near", "searched", "searched_widely")
