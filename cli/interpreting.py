"""The options that override how a history is interpreted, shared by the commands that check one."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Any

from .options import parse_nanoseconds, parse_pairs
from .parameters import Option


@dataclass(frozen=True, kw_only=True)
class Interpreting:
    """Command-line options for the fields of `Question` with the same names."""

    actions: Annotated[
        str | None,
        Option("--actions", metavar="NAME=ACTION,...", help="Standard names of actions, such as addFirst=push-front."),
    ] = None
    accept: Annotated[
        str | None,
        Option("--accept", metavar="NAME,...|all", help="Decide although these parts of the input are not checked."),
    ] = None
    settle: Annotated[
        str | None,
        Option("--settle", metavar="DURATION", help="Treat reads this long after the last heal and write as final."),
    ] = None

    def fields(self) -> dict[str, Any]:
        """Return the fields of a `Question`, or raise `UsageError` if an option is invalid."""
        return {
            "actions": parse_pairs(self.actions, "--actions", "NAME=ACTION", "addFirst=push-front"),
            "accept": tuple(name.strip() for name in (self.accept or "").split(",") if name.strip()),
            "settle_ns": parse_nanoseconds(self.settle, "--settle"),
        }
