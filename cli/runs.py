"""`upheld runs`: what the store holds."""

from __future__ import annotations

from .options import STORE, StoreOption
from .output import Output
from .status import Status


def runs(output: Output, *, store: StoreOption = STORE) -> Status:
    """List the runs that were kept; `upheld show RUN` shows one."""
    from ..harness import threads as stress
    from ..harness.campaigns.store import Store
    from ..reports.tables import runs_table

    kept = [*Store(store).runs(), *stress.kept(Store(store))]
    output.show(lambda: runs_table(kept))
    output.emit_json({"store": str(store.absolute()), "runs": kept})
    return Status.UPHELD
