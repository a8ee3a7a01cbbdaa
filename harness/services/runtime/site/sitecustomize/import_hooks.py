"""Changes modules as soon as they have been imported."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from types import TracebackType
from typing import Any, Final

type Adapters = Mapping[str, Callable[[Any], None]]
"""The function that changes each module, by the module's name."""


class _HiddenFrame:
    """Takes the frame of a `with` block out of an `ImportError`.

    Flask and others tell a missing module from a broken one by the length of the traceback.
    """

    def __enter__(self) -> None:
        pass

    def __exit__(self, _: object, error: BaseException | None, traceback: TracebackType | None) -> None:
        if isinstance(error, ImportError) and traceback:
            error.__traceback__ = traceback.tb_next


HIDDEN_FRAME: Final = _HiddenFrame()


class _Finder:
    def __init__(self, adapters: Adapters) -> None:
        self._adapters = adapters

    def find_spec(self, name: str, path: Any, target: Any = None) -> Any:
        if name not in self._adapters:
            return None
        others = sys.meta_path[sys.meta_path.index(self) + 1 :]
        spec = next(filter(None, (each.find_spec(name, path, target) for each in others)), None)
        if spec and spec.loader:
            loader: Any = spec.loader
            execute = loader.exec_module

            def execute_and_adapt(module: Any) -> None:
                with HIDDEN_FRAME:
                    execute(module)
                if module.__name__ == name:  # a loader may serve several modules
                    self._adapters[name](module)

            loader.exec_module = execute_and_adapt
        return spec


def adapt_modules(adapters: Adapters) -> None:
    """Change the modules that are already imported, and each other one at its import."""
    sys.meta_path.insert(0, _Finder(adapters))
    for name, adapt in adapters.items():
        if name in sys.modules:
            adapt(sys.modules[name])
