"""Tests a Python object for thread safety: several threads call it, and the history is checked against a model.

    stress("queues.py:Hasty", "queue").verdict

Threads run one at a time. A seed or a schedule (`scheduler`) decides the switches, which happen before instructions
that access shared state (`points`). A failure can therefore be shrunk, explained and replayed.
"""

from __future__ import annotations

from .campaign import Stressed, StressResult, list_saved_failures, replay, stress
from .clients.client import exercise

__all__ = ["StressResult", "Stressed", "exercise", "list_saved_failures", "replay", "stress"]
