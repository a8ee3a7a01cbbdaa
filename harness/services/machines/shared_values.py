"""The clients of a service with `shared`, which give all calls with one key the same value, such as a token.

The first call with a key makes the value on its own machine, and other calls with that key wait for it. If that attempt
fails or times out, the call ends without its action, and the next one tries again. The simulator keeps the value, so
no crash loses it.
"""

from __future__ import annotations

import json
from typing import Any, Final

from ....histories.values import freeze, identity
from ....impl.node import Context
from ..diagnostics import MADE_SHARED
from ..machine import MAKE_SHARED, ServiceCall
from .clients import ServiceClient
from .nodes import CurrentRun
from .run import SharedValue
from .startup import CommandClient

PROCEED: Final = "proceed"


class SharingClient(ServiceClient):
    """A client that sends each call to its process once the value for its key exists."""

    def __init__(self, context: Context, current_run: CurrentRun, **options: Any) -> None:
        super().__init__(context, current_run, **options)
        self._held: ServiceCall | None = None
        self._invocation = 0
        self._shared = SharedValue()

    def _send_call(self, call: ServiceCall, _: Any = None, /) -> None:
        self._held = call
        self._invocation = len(self.out.kernel.history) - 1
        self._shared = self._current_run().shared_by_key.setdefault(identity(freeze(call.key)), SharedValue())
        self._proceed()

    def _proceed(self) -> None:
        call, shared = self._held, self._shared
        if call is None or self._is_making:
            return
        if shared.is_made:
            self._held = None
            self._current_run().shared_by_call[self._invocation] = shared.value
            super()._send_call(call, shared.value)
        elif shared.maker:
            shared.waiting.append(self)
        else:
            shared.maker = self
            shared.attempts += 1
            # An attempt that failed may still take effect, so the next one must not sign up or reset the same thing.
            super()._send_call(call._replace(action=MAKE_SHARED, key=f"{call.key}-{shared.attempts}"))

    @property
    def _is_making(self) -> bool:
        return self._shared.maker is self

    def _end_attempt(self) -> None:
        shared = self._shared
        shared.maker = None
        for client in (self, *shared.waiting):
            client.out.set_timer(PROCEED, 0)
        shared.waiting.clear()

    def _drop_call(self) -> None:
        self._held = None
        if self._is_making:
            self._end_attempt()

    def on_timer(self, name: str, out: Any, /) -> None:
        if name == PROCEED:
            self._proceed()
        else:
            super().on_timer(name, out)

    def on_timeout(self, out: Any, /) -> None:
        self._drop_call()
        super().on_timeout(out)

    def kill(self) -> int:
        self._drop_call()
        return super().kill()

    def _complete(self, number: int, result: str) -> None:
        if number == self._number and self._is_making:
            self._shared.value = json.loads(result)
            self._shared.is_made = True
            self.diagnose(MADE_SHARED)
            self._end_attempt()
        else:
            super()._complete(number, result)

    def _complete_unencodable(self, number: int, text: str) -> None:
        if number == self._number and self._is_making:
            self._refuse(f"`shared` returned {text}, which is not a JSON value; return a token, an ID or a dictionary")
        super()._complete_unencodable(number, text)

    def _fail(self, number: int, is_definite: bool, kind: str, message: str, location: str) -> None:  # noqa: FBT001  # from the process
        if number == self._number:
            self._drop_call()
        super()._fail(number, is_definite, kind, message, location)


class SharingCommandClient(CommandClient, SharingClient):
    """Such a client of a service that commands start."""
