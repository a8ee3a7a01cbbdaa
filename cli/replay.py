"""`upheld replay`: runs a plan again, and says whether it still fails."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

from .listing import registry_of
from .live import LIVE, replay_live
from .maelstrom import replay_program
from .options import STORE, StoreOption
from .output import Output
from .parameters import Argument
from .status import Status, gravest, status_of
from .stress import stress

if TYPE_CHECKING:
    from collections.abc import Callable

    from rich.console import RenderableType

    from ..claims.registry import Registry
    from ..claims.verification import Replayed


def replay(
    output: Output,
    plan: Annotated[
        Path, Argument(metavar="PLAN | RUN", help="The plan.json of a run, or stress.json; or the run's name.")
    ],
    modules: Annotated[
        list[str] | None,
        Argument(metavar="[MODULE]...", help="Where its system is found; by default where it was."),
    ] = None,
    *,
    store: StoreOption = STORE,
) -> Status:
    """Run a plan again, and say whether it still fails.

    Exit status: 1 when it refutes, whatever the variant; 0 when the failure no longer occurs; 2 when the run is another one
    although the code is the same.
    """
    from ..harness.campaigns.store import Store
    from ..harness.plan import module_of, read_plan

    if not plan.exists() and plan.suffix != ".json":
        plan = _plan_of(Store(store).find(str(plan)))
    if plan.is_dir():
        plan = _plan_of(plan)
    if plan.name == "stress.json":
        return stress(output, replay=plan, store=store)
    if (plan.parent / LIVE).is_file():
        return replay_live(output, plan, store)
    if read_plan(plan).program:
        return replay_program(output, plan, store)
    with output.progress(f"replaying {plan}"):
        registry = registry_of(modules or filter(None, [module_of(plan)]))
        replayed, answer = _replayed(plan, registry, store)
    output.show(answer)
    output.emit_json(
        {
            "plan": str(plan.absolute()),
            "digest": replayed.digest,
            "expected": replayed.expected,
            "differs_at": replayed.differs_at,
            "claims": replayed.results,
        }
    )
    judged = gravest(status_of(row.verdict) for row in replayed.results)
    if not _is_strange(replayed):
        return judged
    output.complain(
        f"{plan}: this run is not the one that the plan expects: digest {replayed.digest}, expected {replayed.expected}. "
        "The code has not changed: does the system look at a clock, or roll dice of its own?"
    )
    return gravest([judged, Status.MISUSE])


def _replayed(plan: Path, registry: Registry, store: Path) -> tuple[Replayed, Callable[[], RenderableType]]:
    """What a plan comes to in the world that it is meant for, and what draws that."""
    from ..claims import verification
    from ..claims.exhaustive.counterexample import replay_schedule
    from ..harness.campaigns.store import Store
    from ..harness.exhaustive.schedule import has_schedule
    from ..reports.answers import replay_answer
    from ..reports.schedules import schedule_answer

    if has_schedule(plan):
        replayed, skipped = replay_schedule(plan, registry)
        return replayed, lambda: schedule_answer(replayed, skipped)
    replayed = verification.replay(plan, registry, Store(store))
    return replayed, lambda: replay_answer(replayed)


def _plan_of(folder: Path) -> Path:
    """The plan of a run in the store."""
    return next(
        (path for path in (folder / "plan.json", folder / "stress.json") if path.exists()), folder / "plan.json"
    )


def _is_strange(replayed: Replayed) -> bool:
    """Whether it is another run although nothing was changed."""
    return bool(replayed.is_same_code) and replayed.expected not in {"", replayed.digest}
