"""Contract tests for users' models, checkers, nodes and replicated data types.

    def test_my_queue_is_a_valid_model() -> None:
        check_model(MyQueue(), calls)

Each function runs a Hypothesis property test. On a violation it raises an `AssertionError` that names the broken rule
and shows a minimal example. The active Hypothesis profile sets the number of examples.
"""

from __future__ import annotations

from .checkers import check_against_reference, check_contract
from .crdts import check_crdt
from .models import check_model
from .nodes import check_node

__all__ = ["check_against_reference", "check_contract", "check_crdt", "check_model", "check_node"]
