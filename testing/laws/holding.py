"""The former name of `upheld.testing.contracts.properties`."""

from __future__ import annotations

from ..contracts.properties import run_property

__all__ = ["hold"]

hold = run_property
