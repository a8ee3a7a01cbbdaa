"""The happens-before relation on messages (Lamport 1978), computed from the posts and deliveries in a trace.

The events of a node are ordered, even across crashes, and a post precedes every delivery of its message. Clocks of the
system under test are ignored. The checker computes its own vector clocks, which count posts: a message's `past` gives
the number of messages of each node that happened before it, including itself. So `a` happened before `b` if and only if
`b.past[a.node] >= a.number`.

Cost: O(n k) time for n notes and k nodes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass

from ...histories.trace import Note, Trace
from ...histories.values import Value, identity, to_json


@dataclass(frozen=True, slots=True)
class Posted:
    """A posted message and its vector clock.

    Attributes:
        at: The index of the post in the trace.
        note: The `posted` note.
        message: The message id.
        node: The index of the posting node.
        number: The message's sequence number at that node, starting at 1.
        past: For each node, the number of its messages that happened before this one, including this one.
    """

    at: int
    note: Note
    message: Value
    node: int
    number: int
    past: tuple[int, ...]

    def precedes(self, other: Posted) -> bool:
        """Return whether this message happened before `other`."""
        return self.at != other.at and other.past[self.node] >= self.number

    def is_concurrent(self, other: Posted) -> bool:
        """Return whether neither message happened before the other."""
        return self.at != other.at and not self.precedes(other) and not other.precedes(self)

    def __str__(self) -> str:
        return to_json(self.message) if not isinstance(self.message, str) else self.message


class HappensBefore:
    """The happens-before order of the messages in a trace.

    Attributes:
        nodes: The names of all nodes.
        posts: The messages, in trace order.
        deliveries: The number of deliveries.
        inapplicable: Why the order is undefined (a delivery without a post, or a duplicate id), or "" if it is defined.
    """

    def __init__(self, trace: Trace) -> None:
        names = dict.fromkeys([*trace.nodes, *(note.node for note in trace)])
        self.nodes = tuple(names)
        self.posts: list[Posted] = []
        self.deliveries = 0
        self.inapplicable = ""
        self._node_indices = {name: number for number, name in enumerate(names)}
        self._by_message: dict[Hashable, Posted] = {}
        self._of_node: list[list[Posted]] = [[] for _ in names]
        self._events: list[list[tuple[int, Note, Posted]]] = [[] for _ in names]
        self._clocks = [[0] * len(names) for _ in names]
        for at, note in enumerate(trace):
            if note.kind == "posted":
                self._post(at, note)
            elif note.kind == "delivered":
                self._deliver(at, note)

    def _post(self, at: int, note: Note) -> None:
        node = self._node_indices[note.node]
        message = note.fact("message")
        earlier_post = self._by_message.get(identity(message))
        if earlier_post is not None:
            if (earlier_post.note.node, earlier_post.note.facts) != (note.node, note.facts):
                self.inapplicable = self.inapplicable or f"two messages have the id {to_json(message)}"
            return
        self._clocks[node][node] += 1
        post = Posted(at, note, message, node, self._clocks[node][node], tuple(self._clocks[node]))
        self._by_message[identity(message)] = post
        self.posts.append(post)
        self._of_node[node].append(post)
        self._events[node].append((at, note, post))

    def _deliver(self, at: int, note: Note) -> None:
        post = self.post_of(note)
        if post is None:
            message = to_json(note.fact("message"))
            self.inapplicable = self.inapplicable or f"{note.node} delivers {message}, which was never posted"
            return
        node = self._node_indices[note.node]
        self.deliveries += 1
        self._clocks[node] = [
            max(local_count, message_count)
            for local_count, message_count in zip(self._clocks[node], post.past, strict=True)
        ]
        self._events[node].append((at, note, post))

    # --- queries

    def post_of(self, note: Note) -> Posted | None:
        """Return the post of the message that `note` refers to, or None if it was never posted."""
        return self.find(note.fact("message"))

    def find(self, message: Value) -> Posted | None:
        """Return the post of the message with this id, or None."""
        return self._by_message.get(identity(message))

    def of_node(self, node: int) -> Sequence[Posted]:
        """Return the messages of a node, in the order in which it posted them."""
        return self._of_node[node]

    @property
    def ordered_pairs(self) -> int:
        """The number of message pairs that are ordered by happens-before."""
        return sum(sum(post.past) - 1 for post in self.posts)

    def path(self, first: Posted, last: Posted) -> tuple[Note, ...]:
        """Return the posts and deliveries of a shortest causal chain from `first` to `last`."""
        successor: dict[int, tuple[Note, Posted]] = {}
        visited = [0] * len(self.nodes)
        queue = deque([last])
        while first.at not in successor:
            later = queue.popleft()
            for note, earlier in self._before(later, visited):
                if earlier.at not in successor and earlier.at != last.at:
                    successor[earlier.at] = (note, later)
                    queue.append(earlier)
        return tuple(_follow_chain(first, last, successor))

    def _before(self, post: Posted, visited: list[int]) -> Iterator[tuple[Note, Posted]]:
        """Return the unvisited posts and deliveries that precede `post` at its node, latest first."""
        events = self._events[post.node]
        begin = visited[post.node]
        end = next(place for place, (at, _, _) in enumerate(events) if at == post.at)
        visited[post.node] = max(begin, end)
        return ((note, earlier) for _, note, earlier in reversed(events[begin:end]))


def _follow_chain(first: Posted, last: Posted, successor: dict[int, tuple[Note, Posted]]) -> Iterator[Note]:
    """Yield each post on the chain, followed by its delivery at the node of the next post."""
    post = first
    while post.at != last.at:
        yield post.note
        note, later = successor[post.at]
        if note.kind == "delivered":
            yield note
        post = later
    yield last.note
