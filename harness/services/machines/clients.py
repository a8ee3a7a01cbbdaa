"""The machines that perform the operations of a plan, by calling the user's client."""

from __future__ import annotations

import json
from typing import Any

from ....histories.values import thaw
from ....impl.node import Context, Invocation, Message
from ....specs.model import Model, acknowledgements
from ....specs.workloads.base import is_result_required
from ...simulator.client import ClientIncarnation
from ..diagnostics import (
    DECODING_ERROR,
    DISCONNECTED,
    RESPONDERS,
    TIMED_OUT,
    UNDECODED,
)
from ..machine import ServiceCall
from ..segments import Segment
from .nodes import CurrentRun, ServiceNode


class ServiceClient(ServiceNode):
    """Implements `impl.node.Client`. Its process starts with its first operation, and again after it was ended.

    A result is attributed to the last node whose data reached a socket, even if the operation completes later.
    """

    out: ClientIncarnation

    def __init__(self, context: Context, current_run: CurrentRun, *, cancel: bool, model: Model[Any] | None) -> None:
        super().__init__(context, current_run)
        self._cancels, self._number, self._invoked_ns = cancel, 0, 0
        self._model, self._action = model, ""
        self._responders: list[str] = []
        self._has_answer = self._is_disconnected = False
        self.transport.on_received = self._add_responder
        self.effects.update(
            completed=self._complete,
            unencodable=self._complete_unencodable,
            failed=self._fail,
            stuck=self.kill,
            handshake_done=self._responders.clear,
        )

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        if self.process is None:
            self.on_start(out)
        node = invocation.node or self.context.rng.choice(self.context.peers)
        self._number += 1
        self._action, self._invoked_ns = invocation.action, out.kernel.now
        self._send_call(ServiceCall(invocation.action, thaw(invocation.key), thaw(invocation.argument), node))

    def _send_call(self, call: ServiceCall, shared: Any = None, /) -> None:
        self._responders.clear()
        self._has_answer = self._is_disconnected = False
        self.deliver(("invoke", self._number, json.dumps([call, shared])))

    def on_message(self, sender: str, message: Message, out: Any, /) -> None:
        if isinstance(message, Segment) and message.kind in {"fin", "rst"}:
            self._is_disconnected = True
        super().on_message(sender, message, out)

    def _add_responder(self, node: str) -> None:
        self._responders[:] = [*(each for each in self._responders if each != node), node]
        self._has_answer = True

    def on_timeout(self, _: Any, /) -> None:
        self._number += 1
        run, now_ns = self._current_run(), self.out.kernel.now
        if run.plan.script or now_ns >= run.plan.phases.final_ns:
            timer_ns = 0 if self._wake_ns is None else now_ns + self._wake_ns - self.context.clock.monotonic_ns()
            self.diagnose(TIMED_OUT, self._heard_ns > self._invoked_ns, self._woken_ns, timer_ns)
            for machine in run.machines.values():
                if machine is self or machine.name in run.plan.node_ids:
                    machine.record_waiting_lines()
        if self._cancels:
            self.deliver(("cancel",))
        else:
            self.kill()

    def kill(self) -> int:
        self.out.end_session()
        return super().kill()

    def _end_connections(self) -> None:
        """Close them. Replacing a client is no fault, so it must not leave a server with a half-open connection."""
        self.transport.close_all()

    def _complete(self, number: int, result: str) -> None:
        if number != self._number:
            return
        sender = self.out.replying_node
        self.out.replying_node = self._responders[-1] if self._responders else None
        if len(self._responders) > 1:
            self.diagnose(RESPONDERS, *self._responders)
        self.out.complete("ok", self._result(json.loads(result)))
        self.out.replying_node = sender

    def _result(self, value: Any) -> Any:
        """Return the result for the history, given the one that `perform` returned."""
        model = self._model
        if value is None and model is not None and not is_result_required(model, self._action, None):
            return acknowledgements(model)[self._action]
        return value

    def _complete_unencodable(self, number: int, text: str) -> None:
        """Handle a result that is not JSON, which only a plain write may return."""
        if number == self._number and (self._model is None or is_result_required(self._model, self._action, text)):
            self._refuse(
                f"{self._action} returned {text}, which is not a JSON value; "
                "return results in the form in which they were written, or None"
            )
        self._complete(number, "null")

    def _fail(self, number: int, is_definite: bool, kind: str, message: str, location: str) -> None:  # noqa: FBT001  # from the process
        if number != self._number:
            return
        if self._is_disconnected and not self._has_answer:
            self.diagnose(DISCONNECTED)
        if self._responders and DECODING_ERROR.match(f"{kind}: {message}"):
            self.diagnose(UNDECODED, self._responders[-1])
        self.out.complete("fail" if is_definite else "info", f"{kind} at {location}: {message}".removesuffix(": "))


class SuiteClient(ServiceClient):
    """A client whose results are those of a suite's own client, so that the suite's checkers can read them."""

    _argument: Any = None

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        self._argument = invocation.argument
        super().on_invoke(invocation, out)

    def _result(self, value: Any) -> Any:
        if self._action == "cas" and not isinstance(value, bool):
            self._refuse(f"cas returned {value!r:.60}; return True or False")
        if self._action in {"put", "move"} and value is False:
            self._refuse(f"{self._action} returned False; raise an exception if it fails")
        if self._action == "txn" and not (isinstance(value, list) and len(value) == len(self._argument)):
            self._refuse(f"txn returned {value!r:.60}; return its steps, with the value of each read")
        return None if self._action in {"put", "delete", "move"} else value
