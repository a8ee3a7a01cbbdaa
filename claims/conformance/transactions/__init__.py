"""The suite for atomic commit and transactions across shards.

See docs/reference/conform.md.
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
