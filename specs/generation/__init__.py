"""Generation of histories by simulated clients of a model, optionally with one planted anomaly."""

from .generator import generate
from .order import Order
from .planting import SCENES
from .workloads import WORKLOADS

__all__ = ["SCENES", "WORKLOADS", "Order", "generate"]
