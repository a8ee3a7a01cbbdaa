"""`upheld --version`: prints the version and the active backend."""

from __future__ import annotations

from importlib.metadata import PackageNotFoundError
from importlib.metadata import version as installed

from .. import native


def version() -> str:
    """Return a line such as `upheld 0.1.0 (native backend)`."""
    try:
        number = installed("upheld")
    except PackageNotFoundError:
        number = "from a checkout"
    return f"upheld {number} ({native.ENGINE} backend)"
