"""The call mixes of generated histories."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ..objects.base import CallMix
from ..objects.registry import MODELS

WORKLOADS: Final[Mapping[str, CallMix]] = {name: model.call_mix for name, model in MODELS.items()}
"""The call mix that each built-in model declares, by model."""
