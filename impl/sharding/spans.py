"""A node's or client's view of which node owns each key."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from ..node import NodeId
from .messages import Span


def initial_spans(nodes: Sequence[NodeId], size: int) -> list[Span]:
    """Return the initial spans: keys 1 to `size` on the first node, the next `size` keys on the second, and so on."""
    return [Span(size * index + 1, size * (index + 1), node, 1) for index, node in enumerate(nodes)]


class SpanMap:
    """Contiguous, non-overlapping spans. An outdated entry names a former owner, which redirects to a newer one."""

    def __init__(self, spans: Iterable[Span]) -> None:
        self.spans = list(spans)

    def of(self, key: int) -> Span:
        """Return the span that contains `key`, or a span without an owner if there is none."""
        return next((span for span in self.spans if span.first <= key <= span.last), Span(key, key, "", 0))

    def update(self, new: Span) -> None:
        """Insert a span, replacing the overlapping parts of existing ones."""
        before = (replace(span, last=min(span.last, new.first - 1)) for span in self.spans)
        after = (replace(span, first=max(span.first, new.last + 1)) for span in self.spans)
        self.spans = [new, *(span for span in (*before, *after) if span.first <= span.last)]
