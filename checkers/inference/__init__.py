"""Model inference: determine what a history is about, and normalize it for the checkers."""

from .interpretation import infer
from .result import InferenceResult

__all__ = ["InferenceResult", "infer"]
