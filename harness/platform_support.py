"""Refuses a feature on a platform that cannot run it, and warns where it has never run."""

from __future__ import annotations

import sys
from enum import Enum
from functools import cache
from typing import Final

from ..histories.errors import UsageError


class Feature(Enum):
    """The features that do not run on every platform, as messages name them."""

    MAELSTROM = "running a Maelstrom node"
    PRELOAD_TIME = "the time mode 'preload'"
    KERNEL_TIME = "the time mode 'kernel'"
    GO_TIME = "virtual time for Go"
    GOROUTINES = "a Go node with goroutines"
    SERVERS = "a cluster of servers"
    SERVICES = "a simulated service"


POSIX_FEATURES: Final = frozenset({Feature.MAELSTROM, Feature.GOROUTINES})
"""The features that also run on macOS. The others need Linux."""


def require_platform(feature: Feature) -> None:
    """Raise a UsageError unless the feature can run on this system."""
    is_windows = sys.platform == "win32"
    if feature in POSIX_FEATURES:
        systems, is_supported = "Linux or macOS", not is_windows
    else:
        systems, is_supported = "Linux", sys.platform == "linux"
    if not is_supported:
        substitute = "WSL" if is_windows else "a virtual machine"
        raise UsageError(f"{feature.value} needs {systems}; run upheld in a Linux container or in {substitute}")


@cache
def warn_if_untested(feature: Feature) -> None:
    """On macOS, say once that the feature is untested. This precedes the runs, so that it also accompanies an error."""
    if sys.platform == "darwin":
        sys.stderr.write(
            f"upheld has never been tested with {feature.value} on a Mac; confirm a surprising result on Linux\n"
        )
