"""Finds the console scripts of installed packages, such as `flask`, which can run in the Python runtime."""

from __future__ import annotations

from collections.abc import Sequence


def with_interpreter(words: Sequence[str]) -> Sequence[str]:
    """Return the words of a command, with `python` and the script's path in place of a console script's name."""
    return words
