"""The former name of `upheld.testing.contracts.checkers`."""

from __future__ import annotations

from ..contracts.checkers import check_against_reference, check_contract

__all__ = ["check_engine", "check_judge"]

check_engine = check_against_reference
check_judge = check_contract
