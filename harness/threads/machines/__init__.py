"""Hypothesis state machines as concurrent tests. The submodules import Hypothesis, and this module does not."""

import sys


def is_machine(target: object) -> bool:
    """Return whether `target` is a subclass of `RuleBasedStateMachine`."""
    stateful = sys.modules.get("hypothesis.stateful")
    return stateful is not None and isinstance(target, type) and issubclass(target, stateful.RuleBasedStateMachine)
