"""The `check_service` fixture, which tests a service in the simulator."""

from __future__ import annotations

import sys
from collections.abc import Collection
from pathlib import Path
from types import ModuleType

import pytest

from ..claims.registry import Registry, load
from ..claims.results import ClaimResult
from ..claims.verification import run_system
from ..harness.campaigns.executors import create_executor
from ..harness.campaigns.options import Options
from ..harness.campaigns.store import Store
from ..harness.modules import origin_of_file
from ..harness.services.definition import Service
from ..harness.services.host import close_servers
from ..histories.errors import UpheldError, UsageError
from ..reports.summaries import render_run
from .campaign import render_text

__all__ = ["CheckService"]


class CheckService:
    """The `check_service` fixture: `check_service(SERVICE)`.

    Args:
        module: The test module.
        store: The directory in which to save a failure.
        seed: The first seed.
        runs: If not None, overrides the number of runs of every call.
    """

    def __init__(self, module: ModuleType, store: Path, seed: int, runs: int | None) -> None:
        self._module, self._store, self._seed, self._runs = module, store, seed, runs

    def __call__(
        self,
        service: Service | str | Path,
        *,
        runs: int | None = None,
        faults: Collection[str] | None = None,
        nodes: int | None = None,
        jobs: int = 1,
        expect: str = "upheld",
        undecided: str = "fail",
    ) -> ClaimResult:
        """Do what `upheld run` does, and fail the test unless the verdict is the expected one.

        Args:
            service: A service that has a name at the top level of a module. Or the text `file.py`, `file.py:NAME` or
                `module:NAME`, relative to the test's directory.
            runs: Overrides the service's number of runs.
            faults: Overrides its faults.
            nodes: Overrides its number of nodes.
            jobs: The number of worker processes. With 1, the simulator runs in the test's process.
            expect: `upheld`, or `refuted` to show that the test catches a bug.
            undecided: `accept` lets the claim be upheld although some runs were undecided or killed.
        """
        __tracebackhide__ = True
        try:
            _check_arguments(expect, undecided, runs=runs, nodes=nodes, jobs=jobs)
            module = load(self._origin_of(service))
            options = Options(
                faults=faults
                if faults is None
                else (faults if isinstance(faults, str) else ",".join(faults)) or "calm",
                nodes=nodes,
                runs=self._runs or runs,
                seed=self._seed,
                accepts_undecided=undecided == "accept",
                engine=create_executor("inline" if jobs == 1 else "local", jobs=jobs),
                store=Store(self._store),
            )
            result = run_system(module.origin, Registry((module,)), options)
        except UpheldError as error:
            raise pytest.fail.Exception(f"upheld: {error}", pytrace=False) from None
        finally:
            close_servers()
        if any(row.verdict != expect for row in result.claims):
            pytest.fail(render_text([render_run(result, has_details=True)]), pytrace=False)
        return result.claims[0]

    def _origin_of(self, service: object) -> str:
        """Return the origin under which machines and a replay find the service. Its own module is the fastest to load."""
        if isinstance(service, str | Path):
            return origin_of_file(str(service), Path(self._module.__file__ or "").parent) or str(service)
        if not isinstance(service, Service):
            raise UsageError(f"check_service takes a Service or the name of its file, got {service!r:.60}")
        defining = sys.modules.get(getattr(service.perform, "__module__", ""))
        imported = [value for value in vars(self._module).values() if isinstance(value, ModuleType)]
        for module in filter(None, (defining, self._module, *imported)):
            for name, value in vars(module).items():
                if value is service:
                    file = Path(module.__file__ or "").resolve()
                    is_in_package = module.__package__ and file.with_name("__init__.py").exists()
                    return f"{module.__name__ if is_in_package else file}:{name}"
        raise UsageError(
            "the service must have a name at the top level of a module, because each machine imports it; "
            "assign it to a variable outside the test function"
        )


def _check_arguments(expect: str, undecided: str, **counts: int | None) -> None:
    if expect not in {"upheld", "refuted"}:
        raise UsageError(f"expect must be 'upheld' or 'refuted', got {expect!r}")
    if undecided not in {"fail", "accept"}:
        raise UsageError(f"undecided must be 'fail' or 'accept', got {undecided!r}")
    for name, count in counts.items():
        if count is not None and (type(count) is not int or count < 1):
            raise UsageError(f"{name} must be a positive integer, got {count!r}")
