"""The options with which `upheld check` repeats the check of a user's own claim on a history."""

from __future__ import annotations

from typing import Any

from ..checkers.assess import Consistent, Linearizable
from ..checkers.consistency import LINEARIZABLE
from ..checkers.verdict import Checker, OnHistory, RunChecker
from ..specs.model import model_name
from ..specs.objects.registry import MODELS, model_named
from .services.checker import ServiceChecker


def find_check_options(checker: RunChecker) -> list[str] | None:
    """Return the options that make the same check, or None if none are known to."""
    if isinstance(checker, ServiceChecker):
        return _find_service_options(checker)
    if isinstance(checker, OnHistory):
        return _find_history_options(checker.checker)
    return None


def _find_service_options(checker: ServiceChecker) -> list[str] | None:
    question = checker.question
    # A weaker level is checked on the history without its probes, which may have another verdict.
    if question is None or (question.consistency is not None and question.ids != (LINEARIZABLE,)):
        return None
    return _find_model_options(question.model)


def _find_history_options(checker: Checker) -> list[str] | None:
    # A subclass may check something else.
    if type(checker) is Consistent:
        return ["--consistency", checker.model]
    if type(checker) is Linearizable and vars(checker) == vars(Linearizable(checker.model)):
        return _find_model_options(checker.model)
    return None


def _find_model_options(model: Any) -> list[str] | None:
    """Return the option that names a built-in model with its default settings, or None for any other model."""
    if type(model) not in MODELS.values():
        return None
    name = model_name(model)
    return ["--model", name] if vars(model) == vars(model_named(name)) else None
