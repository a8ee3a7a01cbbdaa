"""Random numbers and process IDs, which follow the seed of the machine."""

from __future__ import annotations

import marshal
import os
import random
import sys
from traceback import walk_stack
from typing import Any, Final

from ..core.imports import current_import, machine_dependent, note_machine_dependence
from ..core.link import LINK
from ..core.patching import patch
from ..core.scheduler import SCHEDULER

PIDS: Final = 5_000_000
"""Simulated process IDs lie between this and twice this, above all real ones."""

DRAWS: Final = "draws a random number"

NUMPY_RANDOM: Final = "numpy.random.mtrand"
"""Its import only seeds numpy's global generator, which each machine seeds again."""

LOCAL_KEYS: Final = frozenset({("opentelemetry.context", "create_key")})
"""The functions, with their modules, whose random results need to be unique only within one process."""

_source: Final = random.Random(0)  # noqa: S311  # it has to be predictable
_real_seed: Final = random.Random.seed
_draw_bits: Final = _source.getrandbits  # bound before `note_draws`, so that it notes nothing
_inherited: Final[list[random.Random]] = []
"""The generators that the fork server seeded from the operating system. Each machine seeds them again."""


def _urandom(size: int, flags: int = 0) -> bytes:  # noqa: ARG001  # of `os.getrandom`
    if current_import() and not _is_draw_shareable():
        note_machine_dependence(DRAWS)
    return _draw_bits(8 * size).to_bytes(size, "little")


def _is_draw_shareable() -> bool:
    callers = ((frame.f_globals.get("__name__"), frame.f_code.co_name) for frame, _ in walk_stack(sys._getframe()))
    return current_import() == NUMPY_RANDOM or not LOCAL_KEYS.isdisjoint(callers)


def _seed(self: random.Random, a: Any = None, version: int = 2) -> None:
    if a is None and not LINK.name:
        _inherited.append(self)
    _real_seed(self, _draw_bits(128) if a is None else a, version)


def note_draws() -> None:
    """From now on, treat a draw from `random` during an import as dependence on the machine."""
    patch(
        random.Random,
        random=machine_dependent(random.Random.random, DRAWS),
        getrandbits=machine_dependent(random.Random.getrandbits, DRAWS),
    )
    vars(random).update(random=vars(random)["_inst"].random, getrandbits=vars(random)["_inst"].getrandbits)


class NumpyDraws:
    """Finds the uses of numpy's global generator by its state, because its methods cannot be replaced."""

    def __init__(self) -> None:
        self._state = b""

    def note(self) -> None:
        """Treat a change since the last call as dependence on the machine."""
        get_state = getattr(sys.modules.get(NUMPY_RANDOM), "get_state", None)
        if get_state:
            with SCHEDULER.frozen():
                state = marshal.dumps(get_state(legacy=False), 2)  # later formats depend on reference counts
            if self._state and state != self._state:
                note_machine_dependence("uses numpy's global generator")
            self._state = state


def _boot() -> None:
    _source.seed(LINK.seed)
    for generator in _inherited:
        generator.seed()
    if NUMPY_RANDOM in sys.modules:
        sys.modules[NUMPY_RANDOM].get_bit_generator().__init__()  # in place, since packages may refer to it


def install() -> None:
    patch(os, urandom=_urandom, getrandom=_urandom, getpid=lambda: PIDS + LINK.seed % PIDS, getppid=lambda: PIDS - 1)
    patch(random.Random, seed=_seed)
    patch(random, seed=vars(random)["_inst"].seed)
    random.seed()
    vars(sys)["modules"]["_uuid"] = None  # it reads the real clock and network card
    import uuid  # noqa: PLC0415  # after the line above

    patch(
        uuid,
        getnode=machine_dependent(
            lambda: 1 << 41 | int.from_bytes(LINK.name.encode()[:5]), "reads the hardware address"
        ),
    )
    LINK.at_boot.append(_boot)
