"""Replaces `grpc.aio.Server`. Each call has a task, which is cancelled if the call ends before the handler."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from typing import Any, NoReturn, Self

from grpc import StatusCode, _common, aio

from ..core.errors import refusing
from .io_thread import post, post_to
from .messages import record_message
from .options import ADVICE
from .server import ServerCall
from .servicers import LOGGER, BaseServer, Context, Handlers


class _BaseContext(Context):
    def _abort(self, code: StatusCode, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        if self.is_aborted:
            raise aio.UsageError("Abort already called!")
        self.is_aborted = True
        self.set_code(code)
        if details:
            self.set_details(details)
        if trailing_metadata:
            self.set_trailing_metadata(trailing_metadata)
        self.finish(code)
        raise aio.AbortError("Locally aborted.")


class ThreadContext(_BaseContext):
    """The context of a sync handler in an async server."""

    abort = _BaseContext._abort

    def send_initial_metadata(self, metadata: Any) -> None:
        self._send_headers(metadata, aio.UsageError)

    def add_callback(self, callback: Callable[[], object]) -> None:
        self._callbacks.append(callback)


class AioContext(_BaseContext):
    """The context of an async handler."""

    async def abort(self, code: StatusCode, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        self._abort(code, details, trailing_metadata)

    async def abort_with_status(self, status: Any) -> NoReturn:
        await self.abort(status.code, status.details, status.trailing_metadata)

    async def send_initial_metadata(self, metadata: Any) -> None:
        self._send_headers(metadata, aio.UsageError)

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        self._callbacks.append(partial(callback, self))

    def details(self) -> Any:
        return _common.decode(self._details or b"")

    def done(self) -> bool:
        return self.reply is not None

    def cancelled(self) -> bool:
        return self._code is StatusCode.CANCELLED

    read = refusing("gRPC's context.read()", ADVICE)
    write = refusing("gRPC's context.write()", ADVICE)


def _start_task(handlers: Handlers, call: ServerCall) -> None:
    if call.status is not None:  # it ended while the event loop was blocked
        return
    context: Context = AioContext(call)
    handler = handlers.admit(context)
    if handler is None:
        return
    if not inspect.iscoroutinefunction(handler.unary_unary):
        context = ThreadContext(call)

    def on_call_ended() -> None:
        if context.reply is None:
            task.cancel()

    def on_task_done(_: object) -> None:
        handlers.active -= 1
        context.run_callbacks()

    call.on_end.append(partial(post_to, asyncio.get_running_loop(), on_call_ended))
    task = asyncio.create_task(_handle(handler, context, handlers.pool))
    task.add_done_callback(on_task_done)


async def _handle(handler: Any, context: Context, pool: Any) -> None:
    try:
        request = _convert(context.call.request, handler.request_deserializer)
        if isinstance(context, AioContext):
            response = await handler.unary_unary(request, context)
        else:
            response = await asyncio.get_running_loop().run_in_executor(pool, handler.unary_unary, request, context)
        body = None
        if context.code() in (None, StatusCode.OK):
            body = _convert(response, handler.response_serializer)
            record_message("status", context.call.method, response, body)
        context.finish(StatusCode.OK, body=b"" if body is None else body)
    except aio.AbortError:
        pass
    except Exception as error:  # noqa: BLE001  # it becomes the status
        LOGGER.exception("The handler of %s raised an exception", context.call.method)
        context.set_details(f"Unexpected {type(error)}: {error}")
        context.finish(StatusCode.UNKNOWN)


def _convert(message: Any, function: Any) -> Any:
    return message if function is None else function(message)


class AioServer(BaseServer, aio.Server):
    """A server whose handlers run in the event loop that starts it."""

    _grace_when_dropped_s = 0

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._stopped = asyncio.Event()

    async def start(self) -> None:
        if self._core.is_stopping:
            raise aio.UsageError("a stopped server cannot start again")
        self._is_started = True
        loop = asyncio.get_running_loop()
        self._core.on_call = partial(post_to, loop, copy_context().run, _start_task, self._handlers)
        self._core.on_stopped = partial(post_to, loop, self._stopped.set)
        post(self._core.start)

    async def stop(self, grace: float | None) -> None:
        if self._is_started:
            post(self._core.stop, grace or 0)
            await self._stopped.wait()

    async def wait_for_termination(self, timeout: float | None = None) -> bool:  # noqa: ASYNC109  # as in grpcio
        with suppress(TimeoutError):
            await asyncio.wait_for(self._stopped.wait(), timeout)
        return not self._stopped.is_set()
