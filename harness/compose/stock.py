"""Runs the images `postgres` and `redis` as the local programs."""

from __future__ import annotations

from ..commands.containers import Container


class CannotRun(Exception):
    """Why one service cannot run, with the remedy."""


def is_stock_image(image: str) -> bool:
    """Return whether upheld knows how to start this image."""
    return False


def as_stock(image: str, container: Container) -> Container:
    """Return a service of a stock image with its local command, ports, health check and substitution.

    `container.words` is the service's `command`, or empty.

    Raises:
        CannotRun: The program is not installed, or the service uses a feature of the image that upheld lacks.
    """
    raise NotImplementedError
