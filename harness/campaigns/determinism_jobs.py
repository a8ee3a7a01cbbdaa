"""Schedules the determinism check of each run group. `determinism.py` does the work.

A pass needs the check, and so does shrinking, because the check explains a nondeterministic run better. It starts a
process, which is slow, so it is submitted only after the first seeds or the first failure, and one job checks many groups.
If that job is killed, each of its groups is checked again alone, with more time.

If the runs of a system are slow, its check waits for the end of the campaign, unless that has a time limit. Its
failures do not wait for it: the shrunk run is repeated in a fresh process instead, which makes the check needless if no
claim can pass.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import batched
from typing import Final

from ...checkers.grouping import group_by
from ..system import AS_STATED
from . import hash_seeds
from .jobs import Jobs
from .run_group import RunGroup
lazy from .campaign import Campaign

GROUPS_PER_CHECK: Final = 24
"""Number of groups per determinism check. Each check starts a process, which costs more than one group's runs."""

CHECK_TIMEOUT_FACTOR: Final = 6
"""Timeout for checking one group alone, as a multiple of the timeout of one run. It makes four runs and starts a process."""


class DeterminismChecks:
    """The checks that the first seed of each group gives the same run every time.

    Attributes:
        digests: The digest of that run, by the name of each group whose check has finished.
    """

    def __init__(self, jobs: Jobs, seed: int) -> None:
        self.digests: dict[str, str] = {}
        self._jobs = jobs
        self._seed = seed
        self._required: dict[str, Campaign] = {}  # by group name
        self._job_keys: dict[str, str] = {}  # by group name, once its check is submitted
        self._skipped: set[str] = set()  # group names
        self._waiting: list[Callable[[], None]] = []
        self._shrunk_slow: set[str] = set()  # origins

    @property
    def are_finished(self) -> bool:
        return self._required.keys() <= self.digests.keys()

    def is_unfinished(self, group: RunGroup) -> bool:
        return group.name in self._required and group.name not in self.digests

    def why_killed(self, group: RunGroup) -> str:
        """Return how the last check of a group was killed, or "" if it was not."""
        if group.name in self.digests or group.name not in self._job_keys:
            return ""
        return self._jobs.lost.get(self._job_keys[group.name], "")

    def require(self, campaigns: Iterable[Campaign]) -> None:
        """Note the campaigns to check, without submitting a job."""
        implementations = set()
        for campaign in campaigns:
            group = campaign.group
            variant = "reference" if group.variant == AS_STATED else group.variant
            may_share = group.traits.shares_determinism_check and not campaign.policy.checks_every_group
            if not (may_share and (group.origin, variant) in implementations):
                self._required[group.name] = campaign
            implementations.add((group.origin, variant))

    def skip(self, group: RunGroup) -> None:
        """Submit no further check of a group whose first seed may hang. Its check stays unfinished."""
        self._skipped.add(group.name)

    def waive_needless(self, campaigns: Sequence[Campaign]) -> None:
        """Require no check of a system with slow runs that has a shrunk failure, if all its claims are refuted."""
        may_pass = {each.group.origin for each in campaigns if not all(map(each.has_failed, each.properties))}
        needless = self._shrunk_slow - may_pass
        self._required = {name: each for name, each in self._required.items() if each.group.origin not in needless}

    def start(self, *, with_slow: bool = False) -> None:
        """Submit the required checks, unless that has been done."""
        handled = self._skipped.union(self._job_keys)
        groups = [each.group for name, each in self._required.items() if name not in handled]
        groups = [each for each in groups if with_slow or not each.tactics.has_slow_runs]
        for alike in group_by(groups, lambda each: each.tactics.world).values():
            for batch in batched(alike, GROUPS_PER_CHECK, strict=False):
                self._submit(batch)

    def repeat_killed(self) -> None:
        """Submit a check for each group whose check was killed, unless its first seed was killed too."""
        for campaign in self._required.values():
            is_seed_killed = campaign.totals.taken > 0 and not campaign.totals.first_digest
            is_skipped = campaign.group.name in self._skipped
            if self.why_killed(campaign.group) and not is_seed_killed and not is_skipped:
                self._submit([campaign.group], CHECK_TIMEOUT_FACTOR)

    def then_shrink(self, group: RunGroup, action: Callable[[], None]) -> None:
        """Start the checks, and call `action` when none is running. For slow runs, call it at once."""
        if group.tactics.has_slow_runs:
            self._shrunk_slow.add(group.origin)
            action()
            return
        self.start()
        self._waiting.append(action)
        self.release_waiting()

    def release_waiting(self) -> None:
        """Call the waiting actions if no check is running."""
        while self._waiting and self._jobs.pending.keys().isdisjoint(self._job_keys.values()):
            action = self._waiting.pop(0)
            action()

    def drop_waiting(self) -> None:
        self._waiting.clear()

    def _submit(self, groups: Sequence[RunGroup], timeout_factor: int = 1) -> None:
        key = f"checking the determinism of {groups[0].label}"
        for group in groups:
            self._job_keys[group.name] = key
        work = partial(_check_determinism, groups, hash_seeds.PINNED)
        self._jobs.submit(
            key, work, self._seed, self.digests.update, activity="checking determinism", timeout_factor=timeout_factor
        )


def _check_determinism(groups: Sequence[RunGroup], hash_seed: str | None, seed: int) -> dict[str, str]:
    """Return the digest of this seed's run by group name, after repeating the run here and in a fresh process.

    Raises:
        NondeterministicRun: The repetitions differ.
    """
    cases = [(group.plans.draw(seed), f"{group.origin}:SYSTEM") for group in groups]
    digests = groups[0].tactics.check_determinism(cases, hash_seed)
    return dict(zip((group.name for group in groups), digests, strict=True))
