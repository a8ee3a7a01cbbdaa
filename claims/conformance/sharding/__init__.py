"""The suite for a sharded store whose shards move between nodes.

See docs/reference/conform.md.
"""

from __future__ import annotations

from .suites import SUITES

__all__ = ["SUITES"]
