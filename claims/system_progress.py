"""Follows the systems through a verification: starts the examinations of each on its turn, and reports it when done."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from functools import partial

from ..checkers.verdict import Verdict
from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.runner import Runner
from .claim import Claim, Examination
from .groups import examine
from .registry import Registry


class SystemProgress:
    """The systems that have not been reported, and the examinations that have not been started.

    Attributes:
        examined: The verdicts of the finished examinations, by claim and variant.
    """

    def __init__(
        self, by_variant: Mapping[str, Sequence[Claim]], registry: Registry, on_done: Callable[[str], None]
    ) -> None:
        self._registry, self._on_done = registry, on_done
        self._waiting: dict[str, list[tuple[Claim, str]]] = {}
        self._started: list[str] = []
        self.examined: dict[tuple[str, str], Verdict] = {}
        for variant, claims in by_variant.items():
            for claim in claims:
                self._waiting.setdefault(registry.system_of(claim), []).append((claim, variant))

    def start_examinations(self, runner: Runner, postponed: Container[str] = ()) -> None:
        """Submit the remaining examinations, except those of the `postponed` systems."""
        if runner.cut_short:
            return
        for system in [each for each in self._waiting if each not in postponed]:
            self._started.append(system)
            for claim, variant in self._waiting.pop(system):
                if isinstance(claim.by, Examination):
                    origin = self._registry.origin_of_claim(claim.id)
                    work = partial(examine, origin, claim.id, variant, tuple(runner.options.mutants))
                    then = partial(self.examined.__setitem__, (claim.id, variant))
                    runner.jobs.submit(f"examining {claim.id} ({variant})", work, 0, then, is_needed=True)

    def advance(self, runner: Runner, upcoming: Sequence[Campaign] = ()) -> None:
        """Between two rounds, report the systems that are done, and start those with `upcoming` campaigns or none."""
        busy = set()
        for campaign in runner.campaigns:
            is_accepted = runner.checks.why_killed(campaign.group) and campaign.policy.accepts("killed")
            if not campaign.is_over or (runner.checks.is_unfinished(campaign.group) and not is_accepted):
                busy.add(campaign.group.system.name)
        for system in [each for each in self._started if each and each not in busy]:
            self._started.remove(system)
            self._on_done(system)
        self.start_examinations(runner, busy - {each.group.system.name for each in upcoming})
