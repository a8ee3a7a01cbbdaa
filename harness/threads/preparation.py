"""Setup before the first run: finds and inspects the object, and puts its locks and threads under control."""

from __future__ import annotations

import sys
import sysconfig
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import thread as pools
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from ...checkers.assessment import Question
from ...checkers.isolation.levels import STRICT
from ...histories.errors import UsageError
from ...specs.model import Model, model_name
from ...specs.objects import MultiRegister
from ..modules import load_exception_class, load_object, resolve_model
from ..transactions import is_about_isolation
from .control.locks import make_substitute, patch_modules
from .control.points import Points, is_user_module
from .control.scheduler import Scheduler
from .control.shared_state import SharedState
from .control.thread import Thread
from .control.tracing import monitor_threads
from .execution import format_error
from .modeled.subject import Invoke, make_subject
from .plan import StressPlan
from .testbed import Testbed

LIBRARIES: Final = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib"))


@contextmanager
def prepare_testbed(
    factory: Any,
    model: Model[Any] | str,
    calls: Mapping[str, str],
    invoke: Invoke | str | None,
    *,
    consistency: str | None = None,
    definite: Sequence[type[BaseException] | str] = (),
) -> Iterator[Testbed]:
    """Yield a testbed for the object. The arguments are those of `campaign.stress`.

    Raises:
        UsageError: The object cannot be found or created, or has no methods for the model.
    """
    target = load_object(factory) if isinstance(factory, str) else factory
    invoke_function = load_object(invoke) if isinstance(invoke, str) else invoke
    make = target if callable(target) else lambda: target
    resolved_model = resolve_model(model)
    definite_classes = tuple(map(load_exception_class, definite))
    template = StressPlan(
        factory=source_of(factory),
        model=source_of(model) if isinstance(model, str) else model_name(resolved_model),
        calls=dict(calls),
        invoke="" if invoke is None else source_of(invoke),
        consistency=_levels(resolved_model, consistency),
        definite=tuple(filter(None, map(source_of, definite))),
    )
    points, substitute = Points(), make_substitute()
    user_modules = [module for name, module in sorted(sys.modules.items()) if is_user_module(name)]
    shared_state = SharedState(substitute)
    with monitor_threads(points), patch_modules(substitute, [*user_modules, pools]), shared_state.restore_on_exit():
        shared_state.track_reachable(target, invoke_function)
        instance, other = _create_instance(make, points), _create_instance(make, points)
        shared_state.restore()
        shared_state.track_reachable(type(instance), instance if other is instance else None)
        points.include(instance)
        yield Testbed(
            subject=replace(
                make_subject(make, instance, resolved_model, calls, invoke_function), definite=definite_classes
            ),
            points=points,
            template=template,
            shared_state=shared_state,
        )


def _levels(model: Model[Any], consistency: str | None) -> str | None:
    """Return the ids of the isolation levels to check, or None for linearizability."""
    question = Question(model=model, consistency=consistency)
    if consistency is None:
        return STRICT if is_about_isolation(question) else None
    if not (isinstance(model, MultiRegister) and is_about_isolation(question)):
        raise UsageError(
            f"cannot check {consistency} of {model_name(model)}: stress takes only isolation levels, with the model "
            "list-append or rw-register. Omit the level to check linearizability"
        )
    return ",".join(question.ids)


def _create_instance(make: Callable[[], Any], points: Points) -> Any:
    """Create an instance for inspection. Any threads that it starts are stopped immediately, as after a run."""
    instances: list[Any] = []
    problems: list[BaseException] = []

    def body(_thread: Thread) -> None:
        try:
            instances.append(make())
        except BaseException as problem:  # re-raised below, in the main thread
            if scheduler.is_closed:  # the thread is being stopped
                raise
            problems.append(problem)

    scheduler = Scheduler(lambda *_: None, points)
    try:
        scheduler.run([body])
    finally:
        scheduler.close()
    if problems:
        raise UsageError(f"cannot create the object: {format_error(problems[0])}") from problems[0]
    if not instances:
        raise UsageError(f"cannot create the object: {'; '.join(each.description for each in scheduler.stuck)}")
    return instances[0]


def source_of(target: Any) -> str:
    """Return a location from which another process, in any folder, can import a class, function or named source.

    Return "" if there is none, as for a definition that is local to a function.
    """
    if isinstance(target, str):
        origin, _, name = target.rpartition(":")
        if not origin or origin.endswith(".py"):
            return f"{Path(origin).resolve()}:{name}" if origin else name
        module = sys.modules.get(origin)
    else:
        name, module = (
            getattr(target, "__qualname__", "<none>"),
            sys.modules.get(getattr(target, "__module__", None) or ""),
        )
    if module is None or "<" in name:
        return ""
    file = getattr(module, "__file__", None)
    if file is None and module.__name__ == "__main__":  # defined interactively
        return ""
    if file is None or "." in module.__name__ or file.startswith(LIBRARIES):
        return f"{module.__name__}:{name}"
    return f"{Path(file).resolve()}:{name}"
