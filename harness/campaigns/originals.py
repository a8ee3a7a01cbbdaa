"""The *original* of a failure: the run in which it was found, encoded by the worker that made it.

A worker's result carries the originals of new failures, so that the runner can save a failure before it announces it, and
before any rerun. An original lacks what only a rerun records: the messages in its trace, and its steps.

Encoding takes time, so the jobs of each round name the failures that have been found by then, and workers skip those.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..plan import Expectation
from .notes import recorded_kinds
from .store import EncodedRun, Store
from .violations import Refutation

if TYPE_CHECKING:
    from .run_group import RunGroup


class OriginalRun(NamedTuple):
    """The files of a failing run, which has no name yet, and the explanation of its anomaly."""

    run: EncodedRun
    story: tuple[str, ...]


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


def encode_originals(group: RunGroup, failures: Sequence[tuple[Refutation, str]]) -> dict[str, OriginalRun]:
    """Return the originals that the group asks for, by claim. Each refutation has the id of its failure, or ""."""
    request = group.originals
    if request is None:
        return {}
    return {
        refutation.prop.claim: _encode(group, request.store, refutation, failure_id)
        for refutation, failure_id in failures
        if request.is_new(refutation, failure_id)
    }


def _encode(group: RunGroup, store: Store, refutation: Refutation, failure_id: str) -> OriginalRun:
    prop, run, verdict = refutation
    expect = Expectation(run.digest, {prop.claim: verdict.anomaly.kind}, options=group.options_for(prop.claim))
    if failure_id:
        found = replace(group.describe_discovery(failure_id, run.plan), notes=recorded_kinds(run.evidence.trace))
        expect = replace(expect, original_seed=run.plan.expect.original_seed, found=found)
    plan = replace(run.plan, claims=(prop.claim,), expect=expect)
    plan = store.with_source(plan, "unnamed", group.origin)  # The relative path of the module is the same for any name.
    encoded = EncodedRun.of("", dataclasses.replace(run, plan=plan), {prop.claim: verdict})
    return OriginalRun(encoded, verdict.anomaly.explanation)
