"""Replaces `grpc.Server`, whose handlers run in the program's thread pool and are never interrupted."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextvars import Context as Variables
from functools import partial
from typing import Any, Final, NoReturn

import grpc
from grpc import StatusCode, _common

from ..core.scheduler import step
from .io_thread import Worker, post, run_callback
from .messages import record_message
from .server import ServerCall
from .servicers import LOGGER, BaseServer, Context, Handlers
from .wire import Status

NO_DEADLINE_S: Final = float(2**63)


class SyncContext(Context, grpc.ServicerContext):
    """The context of a handler in a sync server."""

    def is_active(self) -> bool:
        step()  # a loop that polls this must let the core run
        return self.call.status is None

    def time_remaining(self) -> float:
        remaining_s = super().time_remaining()
        return NO_DEADLINE_S if remaining_s is None else remaining_s

    def cancel(self) -> None:
        post(self.call.end, Status(StatusCode.CANCELLED, "CANCELLED"))

    def add_callback(self, callback: Callable[[], object]) -> bool:
        if not self.is_active():
            return False
        self._callbacks.append(callback)
        return True

    def send_initial_metadata(self, initial_metadata: Any) -> None:
        if not self.is_active():
            raise grpc.RpcError
        self._send_headers(initial_metadata, ValueError)

    def abort(self, code: StatusCode, details: str) -> NoReturn:
        self.set_code(code)
        self.set_details("" if code is StatusCode.OK else details)
        self.is_aborted = True
        raise Exception  # noqa: TRY002  # as in grpcio

    def abort_with_status(self, status: Any) -> NoReturn:
        self.set_trailing_metadata(status.trailing_metadata)
        self.abort(status.code, status.details)


def _receive(handlers: Handlers, worker: Worker, call: ServerCall) -> None:
    context = SyncContext(call)
    call.on_end.append(partial(worker.post, context.run_callbacks))
    worker.post(_submit, handlers, context)


def _submit(handlers: Handlers, context: SyncContext) -> None:
    def run() -> None:
        try:
            run_callback(partial(_handle, handler, context))
        finally:
            handlers.active -= 1

    if handler := handlers.admit(context):
        handlers.pool.submit(Variables().run, run)


def _handle(handler: Any, context: SyncContext) -> None:
    if not context.is_active():  # it expired or was cancelled in the pool's queue
        return
    request = _common.deserialize(context.call.request, handler.request_deserializer)
    if request is None:
        context.finish(StatusCode.INTERNAL, "Exception deserializing request!")
        return
    try:
        response = handler.unary_unary(request, context)
    except Exception as error:  # noqa: BLE001  # it becomes the status
        details = f"Exception calling application: {error}"
        if not context.is_aborted:
            LOGGER.exception(details)
        context.finish(StatusCode.UNKNOWN, details)
        return
    body = _common.serialize(response, handler.response_serializer)
    record_message("status", context.call.method, response, body)
    if body is None:
        context.finish(StatusCode.INTERNAL, "Failed to serialize response!")
    else:
        context.finish(StatusCode.OK, body=body)


class SyncServer(BaseServer, grpc.Server):
    """As in grpcio, a thread of the server submits the calls to the pool, and runs the callbacks of contexts."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._stopped = threading.Event()
        core = self._core
        worker = Worker(lambda: not core.is_stopping)
        core.on_call = partial(_receive, self._handlers, worker)
        core.on_stopped = partial(worker.post, self._stopped.set)

    def start(self) -> None:
        if self._is_started:
            raise ValueError("Cannot start already-started server!")
        self._is_started = True
        post(self._core.start)

    def stop(self, grace: float | None) -> threading.Event:
        if not self._is_started:
            nothing_to_stop = threading.Event()
            nothing_to_stop.set()
            return nothing_to_stop
        post(self._core.stop, grace or 0)
        if grace is None:
            self._stopped.wait()
        return self._stopped

    def wait_for_termination(self, timeout: float | None = None) -> bool:
        return not self._stopped.wait(timeout)
