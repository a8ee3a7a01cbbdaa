"""Model inference: determine what a history is about, and normalize it for the checkers.

If a guessed model passes only because it allows lost updates, `readings` withholds the pass. `lost_updates` finds those
updates.
"""

from .interpretation import infer
from .result import InferenceResult

__all__ = ["InferenceResult", "infer"]
