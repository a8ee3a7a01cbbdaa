"""All that has to be ready before the first run: the object is found and looked at, and what it uses is under control."""

from __future__ import annotations

import sys
import sysconfig
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import thread as pools
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from ...histories.errors import UsageError
from ...specs.model import Model, model_name
from ..modules import fetch, model_of
from .execution import described
from .locks import disguised, visibly
from .plan import StressPlan
from .points import Points, is_own_module
from .scheduler import Scheduler
from .subject import Invoke, subject
from .surroundings import Surroundings
from .testbed import Testbed
from .thread import Thread
from .tracing import monitored

LIBRARIES: Final = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib"))


@contextmanager
def prepared(
    factory: Any, model: Model[Any] | str, calls: Mapping[str, str], invoke: Invoke | str | None
) -> Iterator[Testbed]:
    """Runs of this object can be made inside of the block; the arguments are those of `campaign.stress`.

    Raises:
        UsageError: the object cannot be made or found, or has no methods for the model.
    """
    given = fetch(factory) if isinstance(factory, str) else factory
    performs = fetch(invoke) if isinstance(invoke, str) else invoke
    make = given if callable(given) else lambda: given
    held = model_of(model)
    blank = StressPlan(
        factory=source_of(factory),
        model=source_of(model) if isinstance(model, str) else model_name(held),
        calls=dict(calls),
        invoke="" if invoke is None else source_of(invoke),
    )
    points, visible = Points(), visibly()
    own = [module for name, module in sorted(sys.modules.items()) if is_own_module(name)]
    surroundings = Surroundings(visible)
    with monitored(points), disguised(visible, [*own, pools]), surroundings.borrowed():
        surroundings.reach(given, performs)
        thing, other = _made(make, points), _made(make, points)
        surroundings.restore()
        surroundings.reach(type(thing), thing if other is thing else None)
        points.look_into(thing)
        yield Testbed(
            subject=subject(make, thing, held, calls, performs), points=points, blank=blank, surroundings=surroundings
        )


def _made(make: Callable[[], Any], points: Points) -> Any:
    """An object to look at; threads that it starts end at once, as they do after a run."""
    things: list[Any] = []
    problems: list[BaseException] = []

    def body(_thread: Thread) -> None:
        try:
            things.append(make())
        except Exception as problem:  # noqa: BLE001  # raised below, where somebody hears it
            problems.append(problem)

    scheduler = Scheduler(lambda *_: None, points)
    try:
        scheduler.run([body])
    finally:
        scheduler.close()
    if problems:
        raise UsageError(f"the object cannot be made: {described(problems[0])}") from problems[0]
    if not things:
        raise UsageError(f"the object cannot be made: {'; '.join(each.words for each in scheduler.stuck)}")
    return things[0]


def source_of(thing: Any) -> str:
    """How another process finds this, in whatever folder it is: what a text names, a class or a function.

    "" where it cannot, as with what a function has made.
    """
    if isinstance(thing, str):
        origin, _, name = thing.rpartition(":")
        if not origin or origin.endswith(".py"):
            return f"{Path(origin).resolve()}:{name}" if origin else name
        module = sys.modules.get(origin)
    else:
        name, module = (
            getattr(thing, "__qualname__", "<none>"),
            sys.modules.get(getattr(thing, "__module__", None) or ""),
        )
    if module is None or "<" in name:
        return ""
    file = getattr(module, "__file__", None)
    if file is None and module.__name__ == "__main__":  # typed in, and gone when the session ends
        return ""
    if file is None or "." in module.__name__ or file.startswith(LIBRARIES):
        return f"{module.__name__}:{name}"
    return f"{Path(file).resolve()}:{name}"
