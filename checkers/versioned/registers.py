"""The checker of `versioned-register`."""

from __future__ import annotations

from dataclasses import dataclass

from ...histories.history import History
from ...specs.objects.versioned_register import VersionedRegister
from ..linearizability import Linearizable
from ..reads_from.relation import Outside
from ..verdict import Verdict


@dataclass(frozen=True)
class RegisterChecker:
    model: VersionedRegister
    steps_max: int | None = None
    outside: Outside = "nothing"
    explains: bool = True

    def check(self, history: History, /) -> Verdict:
        return Linearizable(self.model, steps_max=self.steps_max, outside=self.outside, explains=self.explains).check(
            history
        )
