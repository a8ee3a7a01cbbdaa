"""Worker-side code shared by the executors: running one seed."""

from __future__ import annotations

import gc
import pickle
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from ....histories.errors import UpheldError, UsageError
from ....histories.secret_values import list_noted_variables, note_variable
from ....usercode.blame import RunKilled, as_usage_error, format_exception, locate, message_of
from ...programs.child import ProgramKilled
from .backlog import Backlog
from .contract import SeedResult
from .notices import send_notice

MEMORY_MAX: Final = 4 << 30
"""Default limit on the memory of a run in bytes, far more than it should need; see `memory_meter`."""

HANG_TIMEOUT_S: Final = 120.0
"""Time after which a seed is considered hung."""

SINGLE_THREADED: Final = dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "RAYON_NUM_THREADS"), "1")
"""Environment variables that limit a worker's libraries to one thread, since there is one worker per core."""


@dataclass(frozen=True)
class WorkerReply:
    """A worker's reply for one seed.

    Attributes:
        result: The return value of the job's function.
        took_s: The wall time used.
        error: The exception that the function raised, if any.
        traceback: The formatted traceback of `error`.
        lost: The reason, if the function raised `RunKilled`.
        plan: The JSON of the last plan that it ran before that, or empty.
        variables: The secrets that the worker's machines have set, which the parent must mask too.
    """

    result: Any = None
    took_s: float = 0.0
    error: BaseException | None = None
    traceback: str = ""
    lost: str = ""
    plan: bytes = b""
    variables: tuple[tuple[str, str], ...] = field(default_factory=list_noted_variables, repr=False)

    def to_result(self, key: str, seed: int, backlog: Backlog) -> SeedResult:
        """Convert the reply to a result, and record its duration in the backlog.

        Raises:
            Exception: The exception from the job's function, with the worker's traceback as a note.
        """
        for name, value in self.variables:
            note_variable(name, value)
        if self.error is not None:
            self.error.add_note(f"while working on seed {seed} of {key}\n{self.traceback}")
            raise self.error
        backlog.record_duration(key, self.took_s)
        return SeedResult(key, seed, self.result, self.lost, self.plan)


@dataclass(frozen=True)
class WorkerNotice:
    """A notice from a seed that is still running. `variables` is as in `WorkerReply`."""

    notice: object
    variables: tuple[tuple[str, str], ...] = field(default_factory=list_noted_variables, repr=False)

    def pass_on(self) -> None:
        for name, value in self.variables:
            note_variable(name, value)
        send_notice(self.notice)


def call_with_retry(work: Callable[[int], Any], seed: int) -> Any:
    """Call `work`, and once more if a program was killed from outside, which may have nothing to do with the seed.

    Raises:
        RunKilled: That happened both times.
    """
    with suppress(ProgramKilled):
        return work(seed)
    try:
        return work(seed)
    except ProgramKilled as error:
        raise RunKilled(f"lost its program twice: {error}") from None


class SeedRunner:
    """Runs seeds in a worker, caching each job's unpickled function."""

    def __init__(self, load: Callable[[bytes], Any] = pickle.loads) -> None:
        self._load = load
        self._functions: dict[bytes, Callable[[int], Any]] = {}

    def run(self, pickled: bytes, seed: int) -> WorkerReply:
        """Apply the pickled function to a seed.

        Raises:
            MemoryError: The seed exceeded the memory limit of this process.
        """
        start, is_cached = time.perf_counter(), pickled in self._functions
        try:
            result = call_with_retry(partial(self._call, pickled), seed)
        except MemoryError:
            raise
        except RunKilled as reason:
            return WorkerReply(lost=f"seed {seed} {reason}")
        except BaseException as error:  # noqa: BLE001  # it is raised again in the parent
            is_users = not isinstance(error, UpheldError) and locate(error) is not None
            return WorkerReply(error=_make_picklable(error, is_users=is_users), traceback=traceback.format_exc())
        if not is_cached:
            gc.freeze()  # objects created by imports are never garbage
        return WorkerReply(result, time.perf_counter() - start)

    def _call(self, pickled: bytes, seed: int) -> Any:
        if pickled not in self._functions:
            self._functions[pickled] = self._load(pickled)
            gc.freeze()  # a long first seed would otherwise scan the imported modules in every collection
        return self._functions[pickled](seed)


def _make_picklable(error: BaseException, *, is_users: bool) -> Exception:
    """Return the exception if it survives pickling, or else one with the same message.

    The traceback does not survive, so the location in the user's code is recorded in the attribute `usage_error`.
    """
    portable = error if isinstance(error, Exception) and _survives_pickling(error) else None
    if portable is None:
        portable = _Copy(error) if isinstance(error, UpheldError) else RuntimeError(format_exception(error))
        if not _survives_pickling(portable):  # the user's subclass of one of our errors
            portable = UsageError(message_of(error))
    if is_users:
        vars(portable)["usage_error"] = as_usage_error(error)
    return portable


def _survives_pickling(error: Exception) -> bool:
    try:
        copy = pickle.loads(pickle.dumps(error))  # noqa: S301  # our own
        copy.add_note("")  # as the parent will; a frozen class refuses
        return str(copy) == str(error)
    except Exception:  # noqa: BLE001  # its constructor may do anything
        return False


class _Copy(Exception):
    """Pickles as a copy of one of upheld's errors, without calling its constructor."""

    def __reduce__(self) -> tuple[Any, ...]:
        (error,) = self.args
        return _restore, (type(error), error.args), vars(error)


def _restore(kind: type[UpheldError], arguments: tuple[Any, ...]) -> UpheldError:
    return kind.__new__(kind, *arguments)
