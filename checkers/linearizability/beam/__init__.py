"""Beam search for sums (counters, banks) and LRU caches. It can find a linearization, but cannot refute.

The algorithm is implemented and documented in the Rust core (`native/src/beam/`). This package prepares its input and
confirms its output. Without the core, the beam search is skipped.
"""

from .strategy import missing_core_hint, search_cache, search_sums

__all__ = ("missing_core_hint", "search_cache", "search_sums")
