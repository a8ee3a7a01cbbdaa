"""Replaces `grpc.Channel`. It fills grpcio's own record of a call, on which its futures and errors are built."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any, Self

import grpc
from grpc import StatusCode, _channel, _common

from ..core.scheduler import wait
from .io_thread import Worker, post, run_callback
from .messages import record_message
from .stubs import Channel, Method
from .subchannel import ClientCall
from .wire import Status, decode_metadata


def _new_state() -> Any:
    return _channel._RPCState((), None, None, None, None)


def _complete(state: Any, call: ClientCall, deserializer: Any) -> None:
    """Copy the call's outcome to grpcio's record, and run the callbacks."""
    status = call.status
    assert status is not None
    with state.condition:
        state.initial_metadata = decode_metadata(call.headers)
        if status.code is StatusCode.OK:
            state.response = _common.deserialize(status.body, deserializer)
            if state.response is None:
                status = Status(StatusCode.INTERNAL, "Exception deserializing response!")
        if not state.cancelled:
            state.code = status.code
            state.details = status.details
        state.debug_error_string = f"{state.code.name}:{state.details}"
        state.trailing_metadata = decode_metadata(status.metadata)
        callbacks = state.callbacks
        state.callbacks = None
        state.condition.notify_all()
    for callback in callbacks:
        run_callback(callback)


class SyncMethod(Method, grpc.UnaryUnaryMultiCallable):
    """A unary method that blocks or returns a future."""

    def __call__(self, request: Any, *arguments: Any, **keywords: Any) -> Any:
        return self._call(request, *arguments, **keywords).response

    def with_call(self, request: Any, *arguments: Any, **keywords: Any) -> tuple[Any, Any]:
        state = self._call(request, *arguments, **keywords)
        return state.response, _channel._MultiThreadedRendezvous(state, None, None, None)

    def future(self, request: Any, *arguments: Any, **keywords: Any) -> Any:
        call = self._new_call(request, *arguments, **keywords)
        state = _new_state()
        call.on_end.append(partial(self.channel.worker.post, _complete, state, call, self.deserializer))
        post(self.channel.client.start, call)
        handle = SimpleNamespace(cancel=lambda _, details: post(call.end, Status(StatusCode.CANCELLED, details)))
        remaining_s = call.time_remaining()
        deadline = None if remaining_s is None else time.time() + remaining_s
        return _channel._MultiThreadedRendezvous(state, handle, None, deadline)

    def _call(self, request: Any, *arguments: Any, **keywords: Any) -> Any:
        call = self._new_call(request, *arguments, **keywords)
        post(self.channel.client.start, call)
        wait(lambda: call.status)
        state = _new_state()
        _complete(state, call, self.deserializer)
        if state.code is not StatusCode.OK:
            raise _channel._InactiveRpcError(state)
        return state

    def _new_call(self, request: Any, *arguments: Any, **keywords: Any) -> ClientCall:
        _, body, error = _channel._start_unary_request(request, None, self.serializer)
        record_message("call", self.name, request, body)
        if error is not None:
            raise error
        if self.channel.is_closed:
            raise ValueError("Cannot invoke RPC on closed channel!")
        try:
            return self._prepare(body, *arguments, **keywords)
        except ValueError as invalid_metadata:
            state = _channel._RPCState((), (), (), StatusCode.INTERNAL, str(invalid_metadata))
            raise _channel._InactiveRpcError(state) from None


class SyncChannel(Channel, grpc.Channel):
    """As in grpcio, one thread completes a channel's futures, and another one calls its subscribers."""

    method_class = SyncMethod

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.worker = Worker()
        self._notifier = Worker()

    def subscribe(self, callback: Callable[[Any], object], try_to_connect: object = None) -> None:
        post(self.client.watch, callback, partial(self._notifier.post, callback))
        if try_to_connect:
            post(self.client.connect)

    def unsubscribe(self, callback: Callable[[Any], object]) -> None:
        post(self.client.watchers.pop, callback, None)

    def close(self) -> None:
        self.is_closed = True
        post(self.client.watchers.clear)
        post(self.client.close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
