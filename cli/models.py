"""The `--model` option: loading of built-in and user-defined models, and reporting of errors in the latter."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ..histories.errors import UpheldError, UsageError
from .output import one_of
lazy from ..checkers.inference.named_checkers import NAMED_CHECKERS
lazy from ..checkers.linearizability import transitions
lazy from ..harness.modules import resolve_model
lazy from ..specs.model import Model
lazy from ..specs.objects.registry import MODELS
lazy from ..usercode.blame import format_exception, locate
lazy from ..usercode.loading import load_object
lazy from ..usercode.ownership import display_path


def parse_model_option(name: str | None) -> Model[Any] | str | None:
    """Return the name of a built-in model or checker, or load `file.py:Model`. Raise `UsageError` if there is none."""
    if name is not None and (":" in name or name.endswith(".py")):
        # Without a colon, `load_object` raises an error that explains the syntax.
        return resolve_model(name if ":" in name else load_object(name))
    return None if name is None else one_of("--model", name, (*MODELS, *NAMED_CHECKERS))


@contextmanager
def report_model_errors(model: Model[Any] | str | None) -> Iterator[None]:
    """Convert an exception caused by a user's model, or by what its `step` yields, to a `UsageError`."""
    try:
        yield
    except Exception as error:
        if isinstance(error, UpheldError) or isinstance(model, str | None):
            raise
        description = format_exception(error)
        if found := locate(error, type(model).__module__):
            raise UsageError(
                f"{display_path(found.file)}, line {found.line}: the model raised {description}"
            ) from error
        if locate(error, transitions.__name__):
            rule = "`step` must yield (state, result) pairs, and states must be hashable"
            raise UsageError(f"the model {type(model).__name__} cannot be used ({description}); {rule}") from error
        raise
