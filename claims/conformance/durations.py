"""Validation of the durations in an implementation's settings."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...histories.errors import UsageError
from ...impl.node import MS


def check_durations(settings: Mapping[str, Any], *names: str) -> None:
    """Check the named settings, and those of the client and the recovery phase, if they are set.

    Raises:
        UsageError: A setting is not an integer of at least a millisecond, which usually means that its unit is wrong.
    """
    for name in (*names, "retry_ns", "client_timeout_ns", "recovery_ns"):
        value = settings.get(name, MS)
        if type(value) is not int or value < MS:
            raise UsageError(f"the setting {name} must be an int of nanoseconds, such as 150 * MS; got {value!r}")
