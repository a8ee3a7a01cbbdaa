"""What a history is about, and the history in the form in which it can be judged."""

from .recognise import Recognised, recognise

__all__ = ["Recognised", "recognise"]
