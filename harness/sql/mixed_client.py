"""The client of the mixed workload, which adds queries, changes of rows and rollbacks to those of `list-append`."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, Final

from ...histories.queries import LOCKING_QUERY
from ...histories.values import Value
from ...specs.model import Call
from .client import PAUSE_S, Aborted, SqlClient, parse_value
from .rows import change_statement, fill_statement, query_statement
from .session import Session
from .url import DatabaseUrl
from .workload import MixedWorkload, filled_groups

GROUPS_PER_INSERT: Final = 500


class MixedClient(SqlClient):
    """Performs the calls of its own `workload`, for one run of about `transactions` transactions.

    Attributes:
        rolled_back: The transactions that ran to their end, and were then rolled back on purpose.
    """

    _is_indexed = True

    def __init__(
        self, url: DatabaseUrl, transactions: int, *, isolation: str | None, settings: Mapping[str, str]
    ) -> None:
        super().__init__(url, isolation=isolation, settings=settings)
        self._groups = filled_groups(transactions)
        self.workload = MixedWorkload(self._groups, can_lock=self._session_type.can_lock)
        self.rolled_back: set[Value] = set()

    def _fill_statements(self) -> Iterator[str]:
        for start in range(0, len(self._groups), GROUPS_PER_INSERT):
            yield fill_statement(self.table, self._groups[start : start + GROUPS_PER_INSERT])

    def _steps_of(self, call: Call) -> Any:
        return call.argument

    def _perform(self, session: Session, kind: str, key: Any, value: int | None) -> Value:
        if kind in {"r", "append"}:
            return super()._perform(session, kind, key, value)
        time.sleep(PAUSE_S)
        if kind == "w":
            session.execute(change_statement(self.table, key, value))
            return kind, key, value
        return kind, key, self._query(session, key, " FOR UPDATE" if kind == LOCKING_QUERY else "")

    def _query(self, session: Session, keys: tuple[int, ...], suffix: str) -> Value:
        """Return the rows. A duplicate or foreign row becomes a value that nobody wrote, so that the checker sees it."""
        texts: defaultdict[int, list[str]] = defaultdict(list)
        for key, text in session.execute(query_statement(self.table, keys) + suffix):
            if key in keys:
                texts[key].append(str(text))
            else:
                texts[keys[0]].append(f"unexpected row {key}")
        return tuple((key, parse_value(",".join(texts[key]))) for key in keys if key in texts)

    def _before_commit(self, session: Session, call: Call) -> None:
        """Applications roll back by a statement or by the driver's method, which follows every abort. Test both."""
        if call.argument in self.workload.rollbacks:
            if len(self._steps_of(call)) % 2:
                session.execute("ROLLBACK")
            self.rolled_back.add(call.argument)
            raise Aborted("rolled back on purpose")
