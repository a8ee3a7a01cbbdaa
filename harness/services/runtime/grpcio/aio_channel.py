"""Replaces `grpc.aio.Channel` and its calls."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator
from functools import partial
from typing import Any, Final, Self

from grpc import ChannelConnectivity, StatusCode, _common, aio
from grpc._cython import cygrpc

from ..core.scheduler import step
from .io_thread import post, post_to
from .messages import record_message
from .stubs import Channel, Method
from .subchannel import ClientCall
from .wire import Status, decode_metadata

CANCELLED_LOCALLY: Final = Status(StatusCode.CANCELLED, "Locally cancelled by application!")


class AioCall(aio.UnaryUnaryCall):
    """A call that starts in the next iteration of the event loop, whether or not it is awaited."""

    def __init__(self, method: Method, call: ClientCall) -> None:
        loop = asyncio.get_event_loop()
        self.outcome: asyncio.Future[Status] = loop.create_future()
        self._method = method
        self._call = call
        call.on_end.append(lambda: post_to(loop, self._end, call.status))
        method.channel.calls.append(self)
        loop.call_soon(self._start)

    def _start(self) -> None:
        if not self.done():
            post(self._method.channel.client.start, self._call)

    def _end(self, status: Status) -> None:
        if not self.done():
            self.outcome.set_result(status)
            self._method.channel.calls.remove(self)

    async def _status(self) -> Status:
        return await asyncio.shield(self.outcome)

    def __await__(self) -> Generator[Any, None, Any]:
        yield from self.wait_for_connection().__await__()
        return _common.deserialize(self.outcome.result().body, self._method.deserializer)

    async def wait_for_connection(self) -> None:
        """Wait for the end of the call, as grpcio does for a unary one, and raise its error."""
        try:
            status = await self._status()
        except asyncio.CancelledError:
            self.cancel()
            raise
        if status is CANCELLED_LOCALLY:
            raise asyncio.CancelledError
        if status.code is not StatusCode.OK:
            headers = await self.initial_metadata()
            trailers = await self.trailing_metadata()
            raise aio.AioRpcError(status.code, headers, trailers, status.details, await self.debug_error_string())

    def cancel(self) -> bool:
        if self.done():
            return False
        self._end(CANCELLED_LOCALLY)
        post(self._call.end, CANCELLED_LOCALLY)
        return True

    def cancelled(self) -> bool:
        return self.done() and self.outcome.result().code is StatusCode.CANCELLED

    def done(self) -> bool:
        return self.outcome.done()

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        if self.done():
            callback(self)
        else:
            self.outcome.add_done_callback(lambda _: callback(self))

    def time_remaining(self) -> float | None:
        return self._call.time_remaining()

    async def initial_metadata(self) -> Any:
        await self._status()  # grpcio delivers all parts of a unary reply together
        return aio.Metadata(*decode_metadata(self._call.headers))

    async def trailing_metadata(self) -> Any:
        return aio.Metadata(*decode_metadata((await self._status()).metadata))

    async def code(self) -> StatusCode:
        return (await self._status()).code

    async def details(self) -> str:
        return (await self._status()).details

    async def debug_error_string(self) -> str:
        status = await self._status()
        return f"{status.code.name}:{status.details}"


class AioMethod(Method, aio.UnaryUnaryMultiCallable):
    """A unary method that returns an awaitable call."""

    def __call__(self, request: Any, **keywords: Any) -> AioCall:
        self.channel.require_open()
        body = _common.serialize(request, self.serializer)
        record_message("call", self.name, request, body)
        # grpc.aio logs the error of a serializer, and sends an empty message.
        try:
            call = self._prepare(b"" if body is None else body, **keywords)
        except ValueError as error:  # invalid metadata
            raise cygrpc.ExecuteBatchError(str(error)) from None
        return AioCall(self, call)


class AioChannel(Channel, aio.Channel):
    """A channel for asyncio. `calls` has those that have not ended."""

    method_class = AioMethod

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.calls: list[AioCall] = []

    def require_open(self) -> None:
        if self.is_closed:
            raise aio.UsageError("Channel is closed.")

    def get_state(self, try_to_connect: object = False) -> ChannelConnectivity:  # noqa: FBT002  # as in grpcio
        step()  # a loop that polls the state must let the core run
        if self.is_closed:
            return ChannelConnectivity.SHUTDOWN
        if try_to_connect:
            post(self.client.connect)
        return self.client.state

    async def wait_for_state_change(self, last_observed_state: ChannelConnectivity) -> None:
        self.require_open()
        states: asyncio.Queue[ChannelConnectivity] = asyncio.Queue()
        post(self.client.watch, states, partial(post_to, asyncio.get_running_loop(), states.put_nowait))
        try:
            while await states.get() is last_observed_state:
                pass
        finally:
            post(self.client.watchers.pop, states)

    async def channel_ready(self) -> None:
        while (state := self.get_state(try_to_connect=True)) is not ChannelConnectivity.READY:
            await self.wait_for_state_change(state)

    async def close(self, grace: float | None = None) -> None:
        self.is_closed = True
        if grace and self.calls:
            await asyncio.wait([call.outcome for call in self.calls], timeout=grace)
        for call in list(self.calls):
            call.cancel()
        post(self.client.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
