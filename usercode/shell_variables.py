"""Records the variables of the shell with which the user's code was imported, and sets them again for a replay."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from ..histories.errors import UsageError
from ..histories.secret_values import find_secrets, is_ordinary

SECRET: Final = "***"  # noqa: S105  # it stands for one
"""The recorded value of a variable that may hold a secret. A replay takes that from the shell."""


def record_variables(names: Iterable[str]) -> dict[str, str | None]:
    """Return the values of these variables if they are ordinary and no secrets, and None for those that are not set."""
    secrets = set(find_secrets().values())
    variables = {name: os.environ.get(name) for name in sorted(names)}
    for name, value in variables.items():
        if value and (value in secrets or not is_ordinary(value)):
            variables[name] = SECRET
    return variables


def find_variable_changes(recorded: Mapping[str, str | None]) -> dict[str, str | None]:
    """Return the recorded variables that are different now, or raise `UsageError` if a secret is missing."""
    if missing := [name for name, value in recorded.items() if value == SECRET and name not in os.environ]:
        raise UsageError(f"the run needs a value that was not saved; set {', '.join(missing)} in the environment")
    return {name: value for name, value in recorded.items() if value not in {SECRET, os.environ.get(name)}}


def format_variables(variables: Mapping[str, str | None]) -> str:
    """Return a phrase such as `PORT='80', DEBUG unset`."""
    return ", ".join(f"{name} unset" if value is None else f"{name}={value!r}" for name, value in variables.items())


@contextmanager
def using_variables(variables: Mapping[str, str | None]) -> Iterator[None]:
    """Set or remove these variables within the block."""
    earlier = {name: os.environ.get(name) for name in variables}
    try:
        _set_variables(variables)
        yield
    finally:
        _set_variables(earlier)


def _set_variables(variables: Mapping[str, str | None]) -> None:
    for name, value in variables.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value
