"""A call that a script has made, and the errors for one that did not succeed."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ...harness.plan import PlannedOperation
from ...histories.event import MISSING, Kind
from ...histories.values import thaw

__tracebackhide__ = True  # pytest shows the test's frame and hides those of this module


class CallFailed(Exception):
    """A call did not succeed. This is a result of the system under test, and no error of upheld.

    Attributes:
        call: The call.
    """

    def __init__(self, message: str, call: StartedCall) -> None:
        super().__init__(message)
        self.call = call


class Refused(CallFailed):
    """The call definitely had no effect. Its outcome in the history is `fail`."""


class OutcomeUnknown(CallFailed):
    """The call timed out or ended in doubt. It may have taken effect, or may still. Its outcome is `info`."""


class StartedCall:
    """A call that `SimulatedCluster.start` has begun.

    Attributes:
        outcome: "ok", "fail" or "info", or None until the call is done.
        node: The node that answered, or None if none has.
    """

    def __init__(self, operation: PlannedOperation, wait: Callable[[StartedCall], None]) -> None:
        self.outcome: str | None = None
        self.node: str | None = None
        self._operation = operation
        self._wait = wait
        self._value: Any = None

    @property
    def done(self) -> bool:
        """Whether the call has completed or timed out."""
        return self.outcome is not None

    def wait(self) -> StartedCall:
        """Run the cluster until the call is done, whatever its outcome, and return the call."""
        if not self.done:
            self._wait(self)
        return self

    def result(self) -> Any:
        """Run the cluster until the call is done, and return its result, with lists and dictionaries as in JSON.

        Raises:
            Refused: The call definitely had no effect.
            OutcomeUnknown: The call may or may not take effect.
        """
        self.wait()
        reason = f": {self._value}" if self._value else ""
        if self.outcome == "fail":
            raise Refused(f"{self} was refused{reason}", self)
        if self.outcome == "info":
            raise OutcomeUnknown(f"the outcome of {self} is unknown{reason}", self)
        return thaw(self._value)

    def complete(self, outcome: Kind, fields: dict[str, Any]) -> None:
        """Record the completion event. Only the simulator calls this."""
        self.outcome = outcome.value
        self.node = fields["node"]
        value = fields["value" if outcome is Kind.OK else "error"]
        self._value = None if value is MISSING else value

    def __str__(self) -> str:
        operation = self._operation
        arguments = ", ".join(repr(thaw(each)) for each in (operation.key, operation.argument) if each is not None)
        place = f" at {operation.node}" if operation.node else ""
        return f"{operation.action}({arguments}){place}"

    def __repr__(self) -> str:
        return f"<{self}: {self.outcome or 'pending'}>"
