"""Unary calls of grpcio on the simulated network. This package is imported only when the program imports `grpc`.

grpcio does its I/O in C threads, so its channels and servers are replaced. Generated stubs, protobuf, status codes,
exceptions and sync futures remain the real ones. The replacement has the same two layers as grpcio:

- The core moves bytes, for both APIs. It runs in one thread of the machine (`io_thread`), so deadlines expire and
  channels reconnect while the program's threads or event loop are blocked. `client` has calls and channels,
  `subchannel` connects with backoff, and `server` accepts calls. As in HTTP/2, concurrent calls share one TCP
  connection, but its frames are simpler (`wire`). `options` reads options and addresses.
- The API runs the program's code: serializers, handlers and callbacks. `sync_channel` and `aio_channel` share `stubs`,
  and `sync_server` and `aio_server` share `servicers`. `messages` records what they send, for reports.

The API changes the core through `io_thread.post`, and may read its attributes at any time. The core holds no reference
to a channel or server of the API, because grpcio closes those when the program drops them.
"""

from __future__ import annotations

import grpc
from grpc import _channel, _server
from grpc._cython import cygrpc

from ..core.errors import refusing
from ..core.patching import patch
from .aio_channel import AioChannel
from .aio_server import AioServer
from .options import ADVICE
from .sync_channel import SyncChannel
from .sync_server import SyncServer


def install() -> None:
    patch(_channel, Channel=SyncChannel)
    patch(_server, create_server=SyncServer)
    patch(grpc.aio._channel, Channel=AioChannel)
    patch(grpc.aio._server, Server=AioServer)
    # Each of the following could start the threads of the real core.
    patch(grpc.aio, init_grpc_aio=lambda: None, shutdown_grpc_aio=lambda: None)
    for name in dir(grpc):
        if name.endswith(("_credentials", "_certificate_configuration")):
            patch(grpc, **{name: refusing(f"grpc.{name}()", ADVICE)})
    for name in ("Channel", "Server", "AioChannel", "AioServer", "CompletionQueue"):
        patch(cygrpc, **{name: refusing(f"cygrpc.{name}()", ADVICE)})
