"""What sync and async channels share: their arguments, and the methods that a generated stub takes from them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, ClassVar

import grpc

from ..core.errors import refuse, refusing
from .client import Client
from .io_thread import post
from .options import ADVICE, read_options, split_address
from .subchannel import ClientCall
from .wire import encode_metadata


@dataclass(eq=False)
class Method:
    """A unary method of a stub."""

    channel: Any
    name: str
    serializer: Any
    deserializer: Any

    def _prepare(
        self,
        body: bytes,
        timeout: float | None = None,
        metadata: Any = None,
        credentials: object = None,
        wait_for_ready: object = None,
        compression: object = None,  # noqa: ARG002  # the program cannot see it
    ) -> ClientCall:
        if credentials is not None:
            refuse("a gRPC call with credentials", ADVICE)
        if not isinstance(body, bytes):
            raise TypeError(f"a serialized request must be bytes, got {type(body).__name__}")
        agent = self.channel.client.options["grpc.primary_user_agent"]
        pairs = encode_metadata(metadata)
        if agent:
            pairs += (("user-agent", f"{agent} grpc-python/{grpc.__version__}"),)
        call = ClientCall(self.name, timeout, pairs, body)
        call.waits_for_ready = bool(wait_for_ready)
        return call


class Channel:
    """The base of both kinds of channel. It takes the arguments of grpcio's internal classes."""

    method_class: ClassVar[type[Method]]

    def __init__(self, target: str, options: Any, credentials: Any, _compression: Any, interceptors: Any = ()) -> None:
        if credentials is not None:
            refuse("a secure gRPC channel", ADVICE)
        if interceptors:
            refuse("an interceptor of a grpc.aio channel", ADVICE)
        self.client = Client(split_address(target), read_options(options))
        self.is_closed = False

    def __del__(self) -> None:
        if hasattr(self, "client") and not self.is_closed:
            post(self.client.drop)

    @property
    def _channel(self) -> Any:
        refuse("the private attribute _channel of a gRPC channel", ADVICE)

    def unary_unary(
        self,
        method: str,
        request_serializer: Any = None,
        response_deserializer: Any = None,
        _registered_method: Any = None,
    ) -> Method:
        return self.method_class(self, method, request_serializer, response_deserializer)

    def stream_stream(self, method: str, *_: Any, **__: Any) -> Any:
        """Return a method that refuses when it is called, since a stub creates all of its methods at once."""
        refusal = refusing(f"the gRPC stream {method}", ADVICE)
        vars(refusal).update(future=refusal, with_call=refusal)
        return refusal

    unary_stream = stream_unary = stream_stream
