"""Random numbers and process IDs, which follow the seed of the machine."""

from __future__ import annotations

import os
import random
import sys
from typing import Any, Final

from .imports import machine_dependent, note_machine_dependence
from .link import LINK
from .patching import patch

PIDS: Final = 5_000_000
"""Simulated process IDs lie between this and twice this, above all real ones."""

_source: Final = random.Random(0)  # noqa: S311  # it has to be predictable
_real_seed: Final = random.Random.seed
_draw_seed: Final = _source.getrandbits  # bound before `note_draws`, since each machine seeds a generator again
_inherited: Final[list[random.Random]] = []
"""The generators that the fork server seeded from the operating system. Each machine seeds them again."""


def _urandom(size: int, flags: int = 0) -> bytes:  # noqa: ARG001  # of `os.getrandom`
    note_machine_dependence()
    return _source.randbytes(size)


def _seed(self: random.Random, a: Any = None, version: int = 2) -> None:
    if a is None and not LINK.name:
        _inherited.append(self)
    _real_seed(self, _draw_seed(128) if a is None else a, version)


def note_draws() -> None:
    """From now on, treat a draw from `random` during an import as dependence on the machine."""
    patch(
        random.Random,
        random=machine_dependent(random.Random.random),
        getrandbits=machine_dependent(random.Random.getrandbits),
    )
    vars(random).update(random=vars(random)["_inst"].random, getrandbits=vars(random)["_inst"].getrandbits)


def _boot() -> None:
    _source.seed(LINK.seed)
    for generator in _inherited:
        generator.seed()


def install() -> None:
    patch(os, urandom=_urandom, getrandom=_urandom, getpid=lambda: PIDS + LINK.seed % PIDS, getppid=lambda: PIDS - 1)
    patch(random.Random, seed=_seed)
    patch(random, seed=vars(random)["_inst"].seed)
    random.seed()
    vars(sys)["modules"]["_uuid"] = None  # it reads the real clock and network card
    import uuid  # noqa: PLC0415  # after the line above

    patch(uuid, getnode=machine_dependent(lambda: 1 << 41 | int.from_bytes(LINK.name.encode())))
    LINK.at_boot.append(_boot)
