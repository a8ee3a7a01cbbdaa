"""Model inference: determine what a history is about, and normalize it for the checkers."""

from .interpretation import Recognised, recognise

__all__ = ["Recognised", "recognise"]
