"""The former name of `upheld.testing.contracts.checkers`."""

from __future__ import annotations

from ..contracts.checkers import check_contract, check_executor

__all__ = ["check_engine", "check_judge"]

check_engine = check_executor
check_judge = check_contract
