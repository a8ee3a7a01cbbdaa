"""The *original* of a failure: the run in which it was found, encoded by the worker that made it.

A worker's result carries the originals of new failures, so that the runner can save a failure before it announces it, and
before any rerun. An original lacks what only a rerun records: the messages in its trace, and its steps.

Encoding takes time, so the jobs of each round name the failures that have been found by then, and workers skip those.
"""

from __future__ import annotations

import dataclasses
from typing import Any, NamedTuple

from msgspec.structs import replace

from ..plan import Expectation
from .store import EncodedRun, Store
from .violations import Refutation


class OriginalRun(NamedTuple):
    """The files of a failing run, which has no name yet, and the explanation of its anomaly.

    For a service, `first_run` is that run before any extension, so that shrinking need not repeat it.
    """

    run: EncodedRun
    story: tuple[str, ...]
    first_run: Any = None  # not `Run | None`, for which msgspec could not build the decoder of a results file


class OriginalsRequest(NamedTuple):
    """Asks a worker for the originals of failures.

    Attributes:
        store: The store in which they will be saved.
        found_ids: The ids of the distinct failures that have been found.
        found_kinds: The claim and the kind of anomaly of each failure that has been found.
    """

    store: Store
    found_ids: tuple[str, ...] = ()
    found_kinds: tuple[tuple[str, str], ...] = ()

    def is_new(self, refutation: Refutation, failure_id: str) -> bool:
        if failure_id:
            return failure_id not in self.found_ids
        return (refutation.prop.claim, refutation.verdict.anomaly.kind) not in self.found_kinds

    def encode(self, refutation: Refutation, expect: Expectation, origin: str) -> OriginalRun:
        """Return the original of a failure of the system at `origin`, with `expect` in its plan."""
        prop, run, verdict = refutation
        plan = replace(run.plan, claims=(prop.claim,), expect=expect)
        plan = self.store.with_source(plan, "unnamed", origin)  # The module's relative path is the same for any name.
        encoded = EncodedRun.of("", dataclasses.replace(run, plan=plan), {prop.claim: verdict})
        return OriginalRun(encoded, verdict.anomaly.explanation)
