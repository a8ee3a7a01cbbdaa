"""Sends descriptors 1 and 2 to the machine's output file, and reports exceptions that servers only print.

The file is used with and without a full trace, so that the program cannot tell the difference.
"""

from __future__ import annotations

import asyncio
import socketserver
import sys
from os import O_APPEND, O_CREAT, O_WRONLY, close, devnull, dup2
from typing import Any

from ..machine import OUTPUT_SUFFIX
from .errors import report
from .link import LINK
from .patching import patch
from .paths import own_root, real_open


def _redirect(path: str) -> None:
    descriptor = real_open(path, O_WRONLY | O_CREAT | O_APPEND, 0o600)
    dup2(descriptor, 1)
    dup2(descriptor, 2)
    close(descriptor)


def install() -> None:
    log_error, print_error = asyncio.BaseEventLoop.default_exception_handler, socketserver.BaseServer.handle_error

    def default_exception_handler(self: Any, context: dict[str, Any]) -> None:
        if isinstance(error := context.get("exception"), Exception):
            report(error, "in an asyncio task or callback")
        log_error(self, context)

    def handle_error(self: Any, request: Any, client_address: Any) -> None:
        if (error := sys.exception()) is not None:
            report(error, "in a request handler")
        print_error(self, request, client_address)

    patch(asyncio.BaseEventLoop, default_exception_handler=default_exception_handler)
    patch(socketserver.BaseServer, handle_error=handle_error)
    _redirect(devnull)
    LINK.at_boot.insert(0, lambda: _redirect(own_root() + OUTPUT_SUFFIX))
