"""Recognizes the results of system calls to which a correct server may react with an abort or a panic."""

from __future__ import annotations

import errno
from _socket import SO_ERROR, SOL_SOCKET
from collections.abc import Sequence
from typing import Final, Literal

from .descriptors import TABLE
from .process import PROCESS
from .sockets import OpenSocket

type NetworkError = Literal["", "failed", "no-data"]
"""A call on a socket has failed, or it has met the end of the stream or its timeout, which also happens without faults."""

FAILURES: Final = frozenset(
    {
        *(errno.ECONNREFUSED, errno.ECONNRESET, errno.ECONNABORTED, errno.EPIPE, errno.ENOTCONN),
        *(errno.ETIMEDOUT, errno.EHOSTUNREACH, errno.ENETUNREACH, errno.EADDRINUSE),
    }
)
TIMEOUTS: Final = frozenset({errno.EAGAIN, errno.EINPROGRESS})
RECEIVING_CALLS: Final = frozenset({"read", "readv", "recvfrom", "recvmsg"})


def find_network_error(call: str, arguments: Sequence[int], result: int) -> NetworkError:
    """Return the kind of error that a call has given to the server, or "" if it has given none."""
    if result > 0 or not arguments or not isinstance(file := TABLE.get(arguments[0]), OpenSocket):
        return ""
    if call == "getsockopt" and not result and tuple(arguments[1:3]) == (SOL_SOCKET, SO_ERROR):
        # This is how a `connect` that does not block fails. The buffer may be too small for the number.
        result = -int.from_bytes(PROCESS.read(arguments[3], PROCESS.unpack("I", arguments[4])[0]), "little")
    if -result in FAILURES:
        return "failed"
    is_at_end = call in RECEIVING_CALLS and not result
    return "no-data" if is_at_end or (-result in TIMEOUTS and file.is_blocking) else ""
