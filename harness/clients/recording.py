"""What the clients of `exercise` and of real servers share: recording a call with its outcome and result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any, Final

from ...checkers.inference.optional_results import is_interpreted
from ...checkers.inference.results import is_plain_acknowledgement
from ...histories.errors import UsageError
from ...histories.event import MISSING, Kind, Missing, Process
from ...histories.open_operation import OpenOperation, freeze_for_recording
from ...histories.recorder import Recorder
from ...histories.values import Value, freeze, to_json
from ...specs.model import Call, Model
from ...specs.workloads import Attempt, Client
from ...specs.workloads.base import is_result_required
from ...usercode.blame import format_exception, is_stop, user_location
from ..randomness import SeededRng, stream

RECORDED_LENGTH_MAX: Final = 1000
"""The most characters of JSON in a result that is recorded although the model does not require it."""


class OptionalResults:
    """Converts the results that a model does not require, and counts those that cannot be recorded.

    Attributes:
        omitted: The number of results that are not in the history, by action.
    """

    def __init__(self, model: Model[Any]) -> None:
        self._is_recorded = is_interpreted(model)
        self.omitted: Counter[str] = Counter()

    def to_value(self, action: str, result: Any) -> Value | Missing:
        """Return the result as a value for the history, or MISSING if it is None or cannot be recorded."""
        if result is None:
            return MISSING
        try:
            value: Value = freeze_for_recording(result)
            if self._is_recorded and len(to_json(value).encode()) <= RECORDED_LENGTH_MAX:
                return value
            is_omitted = not is_plain_acknowledgement(value)
        except Exception:  # noqa: BLE001  # the result may be any object
            is_omitted = True
        self.omitted[action] += is_omitted
        return MISSING


class RecordingClient(Client):
    """A client that records its calls in a history.

    Attributes:
        raised: The number of calls that raised each type of exception.
        failed_assertions: A description of each assertion that failed in a call, and was not declared as definite.
        optional: Converts the results that the model does not require.
        seed: The seed of the run.
        session: The session in which calls are recorded, or None for the client's own.
        stall_limit_s: The longest stall of the next call, or 0 for none. The client loop sets it.
    """

    def __init__(self, model: Model[Any], recorder: Recorder, number: int, clients: int, seed: int) -> None:
        super().__init__(number, clients, SeededRng(stream(seed, "exercise", str(number))).below)
        self.raised = Counter[str]()
        self.failed_assertions: list[str] = []
        self.optional = OptionalResults(model)
        self._model, self._recorder = model, recorder
        self.session: Process | None = None
        self.seed, self.stall_limit_s = seed, 0.0

    def skips(self, call: Call) -> bool:  # noqa: ARG002  # for subclasses
        """Return whether `perform` would neither make nor record this call."""
        return False

    def record(
        self, call: Call, invoke: Callable[[OpenOperation], Any], *, process: int, node: str | None = None
    ) -> Attempt:
        """Record one try of the call. `invoke` performs it and returns its result.

        Raises:
            UsageError: The result is not a JSON value, or cannot be recorded.
        """
        argument = MISSING if call.argument is None else call.argument
        try:
            with self._recorder.operation(
                process=process, action=call.action, key=call.key, argument=argument, session=self.session, node=node
            ) as operation:
                result = invoke(operation)
                required = self._required_value(call.action, result)
                operation.result = self.optional.to_value(call.action, result) if required is MISSING else required
        except BaseException as error:  # the recorder has recorded the error
            if isinstance(error, UsageError) or is_stop(error):
                raise
            attempt = Attempt(call, operation.failure(error))
            self.raised[type(error).__name__] += 1
            if isinstance(error, AssertionError) and attempt.outcome is not Kind.FAIL:
                self.failed_assertions.append(f"{user_location(error) or call.action}: {format_exception(error)}")
        else:
            attempt = Attempt(call, Kind.OK, required)
        self.attempts.append(attempt)
        return attempt

    def _required_value(self, action: str, result: Any) -> Value | Missing:
        """Convert a result to a value, or return MISSING if the model does not require it."""
        if not is_result_required(self._model, action, result):
            return MISSING
        try:
            return freeze(result)
        except Exception as error:
            raise UsageError(f"{action} returned {result!r}, which is not a JSON value; convert it first") from error
