"""`upheld replay`: runs a plan again, and says whether it still fails."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from .face import Face
from .listing import registry_of
from .live import LIVE, replay_live
from .options import STORE, StoreOption
from .status import Status, gravest, status_of
from .stress import stress

if TYPE_CHECKING:
    from ..claims.verification import Replayed


def replay(
    face: Face,
    plan: Annotated[
        Path, typer.Argument(metavar="PLAN | RUN", help="The plan.json of a run, or stress.json; or the run's name.")
    ],
    modules: Annotated[
        list[str] | None,
        typer.Argument(metavar="[MODULE]...", help="Where its system is found; by default where it was."),
    ] = None,
    *,
    store: StoreOption = STORE,
) -> Status:
    """Run a plan again, and say whether it still fails.

    Exit status: 1 when it refutes, whatever the variant; 0 when the failure no longer occurs; 2 when the run is another one
    although the code is the same.
    """
    from ..claims import verification
    from ..harness.campaigns.store import Store
    from ..harness.plan import module_of
    from ..reports.answers import replay_answer

    if not plan.exists() and plan.suffix != ".json":
        plan = _plan_of(Store(store).find(str(plan)))
    if plan.is_dir():
        plan = _plan_of(plan)
    if plan.name == "stress.json":
        return stress(face, replay=plan, store=store)
    if (plan.parent / LIVE).is_file():
        return replay_live(face, plan, store)
    with face.progress(f"replaying {plan}"):
        registry = registry_of(modules or filter(None, [module_of(plan)]))
        replayed = verification.replay(plan, registry, Store(store))
    face.show(lambda: replay_answer(replayed))
    face.tell(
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
    face.complain(
        f"{plan}: this run is not the one that the plan expects: digest {replayed.digest}, expected {replayed.expected}. "
        "The code has not changed: does the system look at a clock, or roll dice of its own?"
    )
    return gravest([judged, Status.MISUSE])


def _plan_of(folder: Path) -> Path:
    """The plan of a run in the store."""
    return next(
        (path for path in (folder / "plan.json", folder / "stress.json") if path.exists()), folder / "plan.json"
    )


def _is_strange(replayed: Replayed) -> bool:
    """Whether it is another run although nothing was changed."""
    return bool(replayed.is_same_code) and replayed.expected not in {"", replayed.digest}
