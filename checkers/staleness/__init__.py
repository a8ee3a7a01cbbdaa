"""Staleness checkers for registers: safe and regular semantics, k-atomicity, delta-atomicity and t-visibility."""

from .decision import decide

__all__ = ["decide"]
