"""The former name of `upheld.testing.contracts`, which existing test suites may still import."""

from __future__ import annotations

from .crdts import check_crdt
from .judges import check_engine, check_judge
from .models import check_model
from .nodes import check_node

__all__ = ["check_crdt", "check_engine", "check_judge", "check_model", "check_node"]
