"""`upheld runs`: lists the saved runs.

With `--json`, it prints `store`, and `runs`, each a `StoredRun`.
"""

from __future__ import annotations

from .options import STORE, StoreOption
from .output import Output
from .status import Status
lazy from ..harness.campaigns.store import Store
lazy from ..reports.tables import runs_table


def runs(output: Output, *, store: StoreOption = STORE) -> Status:
    """List the saved runs.

    Use `upheld show RUN` to see one of them.
    """
    saved = Store(store).runs()
    output.show(lambda: runs_table(saved))
    output.emit_json({"store": str(store.absolute()), "runs": saved})
    return Status.UPHELD
