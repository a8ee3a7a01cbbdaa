"""The identity of a run in a campaign, and the rules that follow from its source.

Most plans are drawn from a seed. The other sources are:

- `rounds`: the plan of rounds that accompanies some seeds;
- `calibration`: a plan that failed while the fault schedules were calibrated;
- `probe`: a plan that failed while a service was measured;
- `saved`: an earlier failure of the same implementation, from the store;
- `corpus`: a shrunk failure that ships with upheld.

Any run can refute a claim, and any killed run prevents a pass. Only seeds count toward a pass, because the other plans
are not a random sample. An id carries its plan unless a seed draws it, so it suffices to repeat the run in any process.
"""

from __future__ import annotations

from typing import Final, Literal, NamedTuple, TypeAlias

from ..plan import Plan

Source: TypeAlias = Literal["seed", "rounds", "calibration", "probe", "saved", "corpus"]


class SourceRules(NamedTuple):
    """How the runs from one source count.

    Attributes:
        phrase: The template that names a run in messages.
        counts_toward_pass: Whether a run adds to the conclusive runs, and to the faults and actions that were tested.
        must_be_decided: Whether an undecided run prevents a pass.
        waits_for_notes: Whether a verdict counts only after the notes of its claim have appeared in the campaign.
        follows_from_seed: Whether `--seed` repeats the run.
    """

    phrase: str
    counts_toward_pass: bool = False
    must_be_decided: bool = True
    waits_for_notes: bool = True
    follows_from_seed: bool = False


SOURCES: Final[dict[Source, SourceRules]] = {
    "seed": SourceRules("seed {seed}", counts_toward_pass=True, follows_from_seed=True),
    "rounds": SourceRules("the rounds of seed {seed}", follows_from_seed=True),
    "calibration": SourceRules("a calibration run"),
    "probe": SourceRules("a probe run"),
    # `try_saved_plan` checks the notes itself.
    "saved": SourceRules("the saved run {name}", waits_for_notes=False),
    # A corpus plan was shrunk for other code, so it often ends before this code can be decided.
    "corpus": SourceRules("a corpus plan", must_be_decided=False, waits_for_notes=False),
}


class RunId(NamedTuple):
    """Identifies a run of a run group.

    Attributes:
        source: Where the plan comes from.
        seed: The seed from which the plan was first generated.
        plan: The plan, or None if the source is `seed` or the run was killed before it had one.
        name: The name of the folder if the source is `saved`, or else "".
    """

    source: Source
    seed: int
    plan: Plan | None = None
    name: str = ""

    @classmethod
    def of_plan(cls, source: Source, plan: Plan, name: str = "") -> RunId:
        return cls(source, plan.original_seed, plan, name)

    @property
    def rules(self) -> SourceRules:
        return SOURCES[self.source]

    def describe(self) -> str:
        """Return a phrase such as `seed 3` or `a calibration run`."""
        return self.rules.phrase.format(seed=self.seed, name=self.name)
