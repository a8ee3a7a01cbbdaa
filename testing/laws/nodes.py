"""The former name of `upheld.testing.contracts.nodes`."""

from __future__ import annotations

from ..contracts.nodes import NO_REQUESTS, check_node

__all__ = ["NO_REQUESTS", "check_node"]
