"""The suite for a store that stays available during a partition.

See docs/reference/conform.md.
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
