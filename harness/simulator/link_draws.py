"""The random bits that decide the delay and loss of each message on a link.

They normally depend on the message's number. Over TCP, removing one operation would then change what happens to all
later segments, and a failure would hardly shrink. With `Variant.draws_by_time`, they depend on the period in which the
message is sent, and on its position among simultaneous ones. Delay and loss then come in bursts.
"""

from __future__ import annotations

from collections.abc import Callable
from hashlib import blake2b
from typing import Final

from ...impl.node import MS
from ..randomness import stream
from .kernel import Kernel

PERIOD_NS: Final = 64 * MS


def link_draws(kernel: Kernel, ends: str) -> Callable[[int], int]:
    """Return the function that draws a number of bits for the next message between these ends."""
    numbered = stream(kernel.plan.seed, "link", ends).getrandbits
    if not kernel.variant.draws_by_time:
        return numbered
    phase_ns, last_ns, position = numbered(64), -1, 0

    def draw(bits: int) -> int:
        nonlocal last_ns, position
        last_ns, position = kernel.now, position + 1 if kernel.now == last_ns else 0
        name = b"%d %d" % ((phase_ns + last_ns) // PERIOD_NS, position)
        return int.from_bytes(blake2b(name, digest_size=bits // 8).digest())

    return draw
