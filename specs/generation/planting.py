"""The anomalies that can be planted in generated histories."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ..anomaly_scripts import AnomalyScript
from ..objects.registry import MODELS

SCENES: Final[Mapping[str, Mapping[str, AnomalyScript]]] = {name: model.anomalies for name, model in MODELS.items()}
"""The scripts that each built-in model declares, by model and anomaly."""

TWO_OBJECT_ANOMALIES: Final = frozenset({"overwritten-read"})
"""The anomalies whose scripts need two objects."""
