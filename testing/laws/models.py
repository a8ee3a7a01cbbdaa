"""The former name of `upheld.testing.contracts.models`."""

from __future__ import annotations

from ..contracts.models import check_model

__all__ = ["check_model"]
