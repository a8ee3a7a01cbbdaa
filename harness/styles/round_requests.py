"""The requests of a plan of rounds, which are taken from the fault phase that the workload planned."""

from __future__ import annotations

from collections import deque
from operator import attrgetter

from msgspec.structs import replace

from ..plan import PlannedOperation
from .draft import Draft


class OrderedRequests:
    """All requests of a workload, with their own clients, nodes and order, and at least their planned distances.

    Attributes:
        delay_ns: How much later than planned the last request was made.
    """

    def __init__(self, draft: Draft) -> None:
        planned = (each for each in draft.operations if each.at_ns < draft.heal_ns)
        self._planned = deque(sorted(planned, key=attrgetter("at_ns")))
        self.delay_ns = 0

    def __bool__(self) -> bool:
        return bool(self._planned)

    def take(self, now_ns: int, node: str, *, prefers_update: bool) -> PlannedOperation:  # noqa: ARG002  # used by the subclass
        """Return the next request, which starts at `now_ns` or later."""
        request = self._planned.popleft()
        self.delay_ns = max(self.delay_ns, now_ns - request.at_ns)
        return replace(request, at_ns=request.at_ns + self.delay_ns)


class IndependentRequests(OrderedRequests):
    """The requests of a workload with `has_independent_requests`, which any client may send to any node at any time.

    Each run draws its own mix of actions, in which a rare one may be frequent. They contend for one or two keys.
    """

    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        self._rng = draft.rng
        self._keys = [each.key for each in self._planned][: self._rng.choice((1, 1, 1, 2))]
        actions = sorted({each.action for each in self._planned})
        self._weights = {action: self._rng.choice((1, 4)) for action in actions}
        self._client = 1 + max((each.client for each in draft.operations), default=0)

    def take(self, now_ns: int, node: str, *, prefers_update: bool) -> PlannedOperation:
        """Return a request to `node` at `now_ns`. It usually has a new client, because the last one may still wait."""
        rng = self._rng
        updates = [each for each in self._planned if prefers_update and each.argument is not None]
        action = rng.weighted({each.action: self._weights[each.action] for each in updates or self._planned})
        request = next(each for each in self._planned if each.action == action)
        self._planned.remove(request)
        self._client += rng.happens(3, 4)
        return replace(request, client=self._client, at_ns=now_ns, node=node, key=rng.choice(self._keys))
