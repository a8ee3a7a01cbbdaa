"""What a client function takes and returns, whether its servers are simulated or real."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from ...histories.errors import UsageError
from ...usercode.signatures import accepts_arguments

__all__ = ["Answer", "Server"]

REFUSED: Final = (ConnectionRefusedError,)
"""The default definite failures: the request was never sent, so it had no effect."""


def _not_in_a_cluster(_: str | Sequence[str]) -> str:
    """Raise `UsageError`. A cluster gives each of its servers a function that runs the command."""
    raise UsageError("this server does not belong to a cluster, so it cannot run commands")


@dataclass(frozen=True, kw_only=True)
class Server:
    """A server of a cluster, as seen by clients and start commands.

    Attributes:
        name: The name of its node, such as "db" or "n1".
        host: The host on which it listens.
        port: The port on which it listens. Clients connect directly, so partitions do not affect them.
        folder: Its working directory. For a server on another host, the files that are copied there before it starts.
        log: The file with its standard output and standard error.
        fill: Expands the placeholders in a string, as in the start command.
        run: Runs a shell command, or a list of arguments, on its host and in its folder, and returns the output.
    """

    name: str
    host: str
    port: int
    folder: Path
    log: Path
    fill: Callable[[str], str] = field(repr=False, compare=False)
    run: Callable[[str | Sequence[str]], str] = field(default=_not_in_a_cluster, repr=False, compare=False)


@dataclass(frozen=True)
class Answer:
    """A result, with the node that gave it. Return this from a client that does not always ask the server it is given.

    Otherwise the history names the wrong node, and an answer that seems to come from a paused or isolated node makes
    the verdict undecided.

    Attributes:
        result: The result of the operation.
        node: A `Server`, its name, or its address as `"host:port"` or `(host, port)`. None if it is not known.
    """

    result: Any
    node: Server | str | tuple[str, int] | None


def takes_server(ask: Callable[..., Any]) -> bool:
    """Return True for the signature `ask(call, server)`, and False for `ask(call)`.

    Raises:
        UsageError: The function has neither signature.
    """
    if not (accepts_arguments(ask, 2) or accepts_arguments(ask, 1)):
        raise UsageError("the client must be a function ask(call, server) that performs one operation")
    return accepts_arguments(ask, 2)
