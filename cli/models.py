"""`--model`: a shipped model by its name, or somebody's own, whose mistakes are no bugs of upheld."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from ..histories.errors import UpheldError, UsageError
from .output import one_of

if TYPE_CHECKING:
    from ..specs.model import Model


def known_model(name: str | None) -> Model[Any] | str | None:
    """The name of a shipped model, or the model that `file.py:Model` names.

    Raises:
        UsageError: there is none of that name.
    """
    from ..specs.objects.registry import MODELS

    if name is not None and (":" in name or name.endswith(".py")):
        from ..harness.modules import fetch, model_of

        return model_of(name if ":" in name else fetch(name))  # which says how to name it
    return None if name is None else one_of("--model", name, tuple(MODELS))


@contextmanager
def blamed(model: Model[Any] | str | None) -> Iterator[None]:
    """What goes wrong in somebody's model, or with what its `step` yields, is told in a sentence.

    Raises:
        UsageError: so it did.
    """
    try:
        yield
    except Exception as error:
        if isinstance(error, UpheldError) or isinstance(model, str | None):
            raise
        from traceback import walk_tb

        from ..checkers.linearizability import transitions
        from ..harness.modules import as_typed

        frames, what = [*walk_tb(error.__traceback__)], f"{type(error).__name__}: {error}"
        for frame, line in reversed(frames):
            if frame.f_locals.get("self") is model:
                raise UsageError(
                    f"{as_typed(frame.f_code.co_filename)}, line {line}: the model raised {what}"
                ) from error
        if any(frame.f_globals is vars(transitions) for frame, _ in frames):
            rule = "`step` yields pairs of a state and an answer, and a state is hashable, as a tuple is"
            raise UsageError(f"the model {type(model).__name__} cannot be used ({what}); {rule}") from error
        raise
