"""The `check_service` fixture, which tests a service in the simulator."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

from ..claims.registry import Registry, load
from ..claims.results import ClaimResult
from ..claims.verification import run_system
from ..harness.modules import origin_of_file
from ..harness.services.description.definition import Service
from ..harness.services.machines.host import close_servers
from ..histories.errors import UsageError
from ..histories.text import as_names
from ..reports.diagnosis import format_exceptions
from ..reports.distinct import render_distinct_run
from ..usercode.naming import source_of
from .keywords import CampaignFixture, warn_of_absent, warn_of_exceptions
from .saved_failures import SavedFailures

__all__ = ["CheckService"]


class CheckService(CampaignFixture):
    """The `check_service` fixture: `check_service(SERVICE)`. File names are relative to the test's `module`."""

    def __init__(self, module: ModuleType, store: Path, seed: int | None, runs: int | None) -> None:
        super().__init__(store, seed, runs)
        self._folder = Path(module.__file__ or "").parent

    def __call__(
        self,
        service: Service | str | Path,
        *,
        nodes: int | None = None,
        undecided: str = "fail",
        known: str | Collection[str] = (),
        **keywords: Any,
    ) -> ClaimResult:
        """Do what `upheld run` does, and fail the test unless the verdict is the expected one.

        Args:
            service: A service that has a name at the top level of a module. Or the text `file.py`, `file.py:NAME` or
                `module:NAME`, relative to the test's directory.
            nodes: Overrides the service's number of nodes.
            undecided: `accept` is the same as `accept="all"`.
            known: The ids of known failures, or patterns. Their runs are set aside. It implies `keep_going`.
            **keywords: The fields of `upheld.testing.keywords.Keywords`. `runs` and `faults` override the service's.
        """
        __tracebackhide__ = True
        with self._testing({**keywords, "keep_going": True} if known else keywords) as (shared, control):
            options = shared.simulator_options(control, undecided, nodes=nodes, known=as_names(known))
            try:
                module = load(self._origin_of(service))
                saved = SavedFailures(shared, module.origin, nodes, known=options.known)
                saved.replay(control)
                result = run_system(module.origin, Registry((module,)), options)
                saved.add_claims(result.claims)
                saved.add_distinct(result.failures)
            finally:
                close_servers()
            warn_of_absent(result.known_absent)
            render = partial(render_distinct_run, result, in_test=True, stops_at_failure=not shared.keep_going)
            shared.conclude(control, result.claims[0].verdict, render)
        warn_of_exceptions(format_exceptions(result))
        return result.claims[0]

    def _origin_of(self, service: object) -> str:
        """Return the origin under which machines and a replay find the service."""
        if isinstance(service, str | Path):
            return origin_of_file(str(service), self._folder) or str(service)
        if not isinstance(service, Service):
            raise UsageError(f"check_service takes a Service or the name of its file, got {service!r:.60}")
        if origin := source_of(service):
            return origin
        raise UsageError(
            "the service must have a name at the top level of a module, because each machine imports it; "
            "assign it to a variable outside the test function"
        )
