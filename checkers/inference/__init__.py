"""Model inference: determine what a history is about, and normalize it for the checkers."""

from .interpretation import InferenceResult, infer

__all__ = ["InferenceResult", "infer"]
