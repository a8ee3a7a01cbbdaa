"""The core of a channel, which holds calls until its subchannel is ready or has failed. It never repeats a call."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from grpc import ChannelConnectivity, StatusCode

from .subchannel import ClientCall, Subchannel
from .wire import Status

_pool: Final[dict[object, Subchannel]] = {}
"""As in grpcio, open channels with the same address and options share a connection and its backoff."""


class Client:
    """The calls and the connectivity of a channel.

    Attributes:
        calls: Those that have not ended, each with whether it was sent.
        watchers: The functions that receive each new state, by a key of the caller's choice.
    """

    def __init__(self, address: tuple[str, str], options: dict[str, Any]) -> None:
        self.options = options
        self.state = ChannelConnectivity.IDLE
        self.calls: dict[ClientCall, bool] = {}
        self.watchers: dict[object, Callable[[ChannelConnectivity], object]] = {}
        self._address = address
        self._key = object() if options["grpc.use_local_subchannel_pool"] else (address, *sorted(options.items()))
        self._subchannel: Subchannel | None = None
        self._is_dropped = False

    def watch(self, key: object, watcher: Callable[[ChannelConnectivity], object]) -> None:
        self.watchers[key] = watcher
        watcher(self.state)

    def connect(self) -> None:
        if self.state is ChannelConnectivity.SHUTDOWN:
            self.close()  # another thread made a call while the channel was closing
            return
        if self._subchannel is None:
            self._subchannel = _pool.setdefault(self._key, Subchannel(self._address, self.options))
            self._subchannel.watchers.append(self._update)
        self._subchannel.connect()
        self._update()

    def start(self, call: ClientCall) -> None:
        self.calls[call] = False
        call.on_end.append(lambda: self._forget(call))
        call.enforce_deadline()
        self.connect()

    def close(self) -> None:
        self._enter(ChannelConnectivity.SHUTDOWN)
        for call in list(self.calls):
            call.end(Status(StatusCode.CANCELLED, "Channel closed!"))
        self._release()

    def drop(self) -> None:
        """Release the connection once all calls have ended."""
        self._is_dropped = True
        if not self.calls:
            self._release()

    def _forget(self, call: ClientCall) -> None:
        del self.calls[call]
        if self._is_dropped:
            self.drop()

    def _release(self) -> None:
        if self._subchannel:
            self._subchannel.watchers.remove(self._update)
            if not self._subchannel.watchers:
                _pool.pop(self._key).close()
            self._subchannel = None

    def _enter(self, state: ChannelConnectivity) -> None:
        if state is not self.state:
            self.state = state
            for watcher in self.watchers.values():
                watcher(state)

    def _update(self) -> None:
        subchannel = self._subchannel
        assert subchannel is not None
        self._enter(subchannel.state)
        if self.state is ChannelConnectivity.IDLE:
            self._release()  # an idle channel does not keep the backoff of other channels alive
        for call in [each for each, is_sent in self.calls.items() if not is_sent]:
            if subchannel.connection:
                self.calls[call] = True
                subchannel.connection.start(call)
            elif self.state is ChannelConnectivity.TRANSIENT_FAILURE and not call.waits_for_ready:
                details = f"failed to connect to all addresses; last error: {subchannel.last_error}"
                call.end(Status(StatusCode.UNAVAILABLE, details))
