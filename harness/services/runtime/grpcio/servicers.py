"""What sync and async servers share: ports, the table of handlers, and the context that a handler receives."""

from __future__ import annotations

import logging
import socket
from collections.abc import Callable, Iterable
from typing import Any, Final

import grpc
from grpc import StatusCode, _common, _server

from ..core.errors import refuse, refusing
from .io_thread import post, run_callback
from .options import ADVICE, read_options, resolve, split_address
from .server import Server, ServerCall
from .wire import Metadatum, Status, decode_metadata, encode_metadata

LOGGER: Final = logging.getLogger("grpc._server")
BACKLOG: Final = 4096


class Context:
    """The base of the servicer contexts. `reply` is the status that the handler produced, if it has."""

    def __init__(self, call: ServerCall) -> None:
        self.call = call
        self.reply: Status | None = None
        self.is_aborted = False
        self._code: Any = None
        self._details: Any = None
        self._trailers: Any = None
        self._callbacks: list[Callable[[], object]] = []

    def finish(self, code: StatusCode, details: str = "", body: bytes = b"") -> None:
        """End the call. A code or details that the handler has set take precedence."""
        if self.reply is not None:
            return
        if not isinstance(body, bytes):
            raise TypeError(f"a serialized response must be bytes, got {type(body).__name__}")
        if self._code not in (None, StatusCode.OK):
            code = self._code if isinstance(self._code, StatusCode) else StatusCode.UNKNOWN
        if self._details is not None:
            details = _common.decode(self._details)
        self.reply = Status(code, details, encode_metadata(self._trailers), body)
        post(self.call.end, self.reply)

    def run_callbacks(self) -> None:
        while self._callbacks:
            run_callback(self._callbacks.pop(0))

    def _send_headers(self, metadata: Any, error_class: type[Exception]) -> None:
        if self.call.headers is not None:
            raise error_class("the initial metadata was already sent")
        self.call.headers = encode_metadata(metadata)
        post(self.call.connection.send, "headers", self.call.number, self.call.headers)

    def invocation_metadata(self) -> tuple[Metadatum, ...]:
        metadata = decode_metadata(self.call.metadata)
        if "user-agent" in dict(metadata):
            return metadata
        # The default is not sent, because it would clutter the traffic in reports.
        return (*metadata, Metadatum("user-agent", f"grpc-python/{grpc.__version__}"))

    def time_remaining(self) -> float | None:
        return self.call.time_remaining()

    def peer(self) -> str:
        return self.call.connection.peer

    def set_code(self, code: StatusCode) -> None:
        self._code = code

    def code(self) -> Any:
        return self._code

    def set_details(self, details: str) -> None:
        self._details = _common.encode(details)

    def details(self) -> Any:
        return self._details

    def set_trailing_metadata(self, trailing_metadata: Any) -> None:
        self._trailers = trailing_metadata

    def trailing_metadata(self) -> Any:
        return self._trailers

    def set_compression(self, compression: object = None) -> None:
        """Do nothing, since the program cannot see compression."""

    disable_next_message_compression = set_compression
    auth_context = refusing("gRPC's context.auth_context()", ADVICE)
    peer_identities = refusing("gRPC's context.peer_identities()", ADVICE)
    peer_identity_key = refusing("gRPC's context.peer_identity_key()", ADVICE)


class Handlers:
    """The handlers of a server, and their thread pool. `active` counts the calls that are queued or running."""

    def __init__(self, pool: Any, generic: Iterable[Any], active_max: int | None) -> None:
        self.pool = pool
        self.generic = list(generic)
        self.active = 0
        self._active_max = active_max

    def admit(self, context: Context) -> Any:
        """Count a call as active and return its handler, or reject it and return None."""
        details = _server._HandlerCallDetails(context.call.method, context.invocation_metadata())
        try:
            handler = next(filter(None, (each.service(details) for each in self.generic)), None)
        except Exception:
            LOGGER.exception("Could not look up the handler of %s", details.method)
            context.finish(StatusCode.UNKNOWN, "Error in service handler!")
            return None
        if handler is None:
            context.finish(StatusCode.UNIMPLEMENTED, "Method not found!")
            return None
        if handler.request_streaming or handler.response_streaming:
            refuse(f"the gRPC stream {details.method}", ADVICE)
        if self._active_max is not None and self.active >= self._active_max:
            context.finish(StatusCode.RESOURCE_EXHAUSTED, "Concurrent RPC limit exceeded!")
            return None
        self.active += 1
        return handler


class BaseServer:
    """The base of both kinds of server. It takes the arguments of grpcio's internal classes."""

    _is_started = False
    _grace_when_dropped_s: float | None = None

    def __init__(
        self,
        pool: Any,
        handlers: Any,
        interceptors: Any,
        options: Any,
        active_max: int | None,
        _compression: Any,
        xds: Any = None,
    ) -> None:
        if interceptors:
            refuse("an interceptor of a gRPC server", ADVICE)
        if xds:
            refuse("a gRPC server with xDS", ADVICE)
        self._core = Server(read_options(options))
        self._handlers = Handlers(pool, handlers, active_max)

    def __del__(self) -> None:
        if self._is_started:
            post(self._core.stop, self._grace_when_dropped_s)

    def add_generic_rpc_handlers(self, generic_rpc_handlers: Iterable[Any]) -> None:
        self._handlers.generic.extend(generic_rpc_handlers)

    def add_registered_method_handlers(self, service_name: str, method_handlers: dict[str, Any]) -> None:
        if not self._is_started:
            self._handlers.generic.insert(0, grpc.method_handlers_generic_handler(service_name, method_handlers))

    def add_insecure_port(self, address: str) -> int:
        is_shared = bool(self._core.options["grpc.so_reuseport"])
        try:
            local = resolve(*split_address(address), is_server=True)
            listener = socket.create_server(local, backlog=BACKLOG, reuse_port=is_shared)
        except (OSError, OverflowError) as error:
            raise RuntimeError(f"Failed to bind to address {address}: {error}") from None
        self._core.listeners.append(listener)
        return int(listener.getsockname()[1])

    add_secure_port = refusing("gRPC's add_secure_port()", ADVICE)
