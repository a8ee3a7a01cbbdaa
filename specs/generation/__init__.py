"""Generation of histories by simulated clients of a model, optionally with one planted anomaly."""

from .generator import generate
from .options import GenerationOptions
from .planting import SCENES
from .workloads import WORKLOADS

__all__ = ["SCENES", "WORKLOADS", "GenerationOptions", "generate"]
