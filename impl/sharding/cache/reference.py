"""A cache that forgets, but never lies: a value that was overwritten, deleted or moved away does not come back.

Each key lives on one shard (`placement.py`), in memory. How many nodes are shards may change under load: a *view* says that,
and is in force when all nodes have promised to serve no key that it gives to another one. So at no time do two nodes serve
the same key, whoever is late; the keys that move are served by nobody in between, and begin as absent. Whoever has promised
goes on to ask the others, so a view that is begun comes into force when all nodes are up, unless a later one overtakes it.

A shard heeds a request only if it was meant for its present view and its present life. A copy that comes later is refused.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar

from ...node import Context, Error, Message, NodeId, Outbox, Reply, Value
from .messages import (
    FIRST_VIEW,
    Activate,
    Addressed,
    Delete,
    Elsewhere,
    Get,
    Held,
    Prepare,
    Prepared,
    Resize,
    Resized,
    Set,
    View,
)
from .placement import rendezvous
from .shelf import Shelf


class CacheNode:
    """One node, which is a shard by some views.

    Settings: `capacity`, how many entries a shard holds; `shards`, how many nodes are shards at first (all, where there are
    not so many); `prepare_ns`, how long to wait before others are asked again.
    """

    shelf: ClassVar[type[Shelf]] = Shelf

    def __init__(self, context: Context) -> None:
        self.context = context
        self.id = context.id
        self.nodes = context.peers
        self.prepare_ns: int = context.settings["prepare_ns"]
        self.life: int = 1 + context.rng.below(1 << 62)
        self.active: View = FIRST_VIEW
        self.promised: tuple[View, ...] = ()
        """The views after the active one by which this node has given keys away; any of them may be in force elsewhere."""
        if "views" in context.stored:
            self.active, self.promised = context.stored["views"]
        self.shelf_of_mine = self.shelf(context.settings["capacity"])
        self.answered: dict[NodeId, tuple[int, Value]] = {}
        """By client, its last request that changed anything, and the answer; a client has one request at a time."""
        self.agreed: set[NodeId] = set()
        self.waiting: dict[NodeId, tuple[int, View]] = {}

    # --- the contract of a node

    def on_start(self, out: Outbox) -> None:
        """Begin with nothing, and go on with a view that is still to come into force."""
        if self.promised:
            self.ask_others(out)

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Answer a client, or help a view into force."""
        match message:
            case Addressed():
                self.on_request(sender, message, out)
            case Resize():
                self.on_resize(sender, message, out)
            case Prepare():
                self.on_prepare(sender, message.view, out)
            case Prepared():
                self.on_prepared(sender, message.view, out)
            case Activate():
                self.activate(message.view, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one
        """Somebody has not answered so far."""
        if self.promised:
            self.ask_others(out)

    # --- values

    def on_request(self, client: NodeId, request: Addressed, out: Outbox) -> None:
        """Heed a request that was meant for this view and this life, and do so once."""
        if request.view > self.active:  # its client has heard that this view is in force
            self.activate(request.view, out)
        msg_id, value = self.answered.get(client, (0, None))
        if not self.is_meant_for_me(request) or request.msg_id < msg_id:
            out.send(client, self.elsewhere(request))
            return
        if request.msg_id > msg_id:
            value = self.heed(request, out)
            self.answered[client] = request.msg_id, value
        out.send(client, Held(request.msg_id, value))

    def is_meant_for_me(self, request: Addressed) -> bool:
        """Whether this node serves the key, and the client knows what it is talking to."""
        return request.view == self.active and request.life == self.life and self.serves(request.key)

    def serves(self, key: str) -> bool:
        """Whether the key belongs here by the active view, and by all by which keys were given away since."""
        return all(self.place(key, self.shards(view)) == self.id for view in (self.active, *self.promised))

    @staticmethod
    def place(key: str, shards: Sequence[NodeId]) -> NodeId:
        """The shard that a key belongs to."""
        return rendezvous(key, shards)

    def shards(self, view: View) -> tuple[NodeId, ...]:
        """The nodes that are shards by that view."""
        return self.nodes[: view[2] or self.context.settings["shards"]]

    def elsewhere(self, request: Addressed) -> Reply:
        """What a client has to know before it asks again."""
        shard = self.place(request.key, self.shards(self.active))
        code = Error.TEMPORARILY_UNAVAILABLE
        return Elsewhere(request.msg_id, code, "ask again", view=self.active, life=self.life, shard=shard)

    def heed(self, request: Addressed, out: Outbox) -> Value:
        """Do what the request asks for."""
        now_ns = self.context.clock.monotonic_ns()
        match request:
            case Set(key=key, value=value, ttl_ns=ttl_ns):
                self.shelf_of_mine.set(key, value, now_ns + ttl_ns, out)
            case Delete(key=key):
                self.forget(key, out)
            case Get(key=key):
                return self.shelf_of_mine.get(key, now_ns, out)
        return None

    def forget(self, key: str, out: Outbox) -> None:
        """Keep nothing of that key."""
        self.shelf_of_mine.drop(key, out)

    # --- views

    def on_resize(self, client: NodeId, request: Resize, out: Outbox) -> None:
        """Make a view of that many shards, and answer when it is in force."""
        _, known = self.waiting.get(client, (0, FIRST_VIEW))
        if client not in self.waiting or self.waiting[client][0] < request.msg_id:
            latest = max((self.active, *self.promised))
            known = (latest[0] + 1, self.id, max(1, min(request.shards, len(self.nodes))))
            self.waiting[client] = request.msg_id, known
            self.promise(known, out)
        self.tell_who_waits(out)

    def promise(self, view: View, out: Outbox) -> None:
        """Serve no key any more that belongs to another node by this view, and ask the others for the same."""
        self.promised = (*self.promised, view)
        self.keep_views(out)
        for key in [key for key in self.shelf_of_mine.entries if not self.serves(key)]:
            self.shelf_of_mine.drop(key, out)
        self.agreed = {self.id}
        self.ask_others(out)

    def ask_others(self, out: Outbox) -> None:
        """Ask whoever has not promised so far."""
        view = self.promised[-1]
        for node in self.nodes:
            if node not in self.agreed and node != self.id:
                out.send(node, Prepare(view))
        out.set_timer("prepare", self.prepare_ns)
        self.agreed.add(self.id)
        self.activate_if_all_agree(out)

    def on_prepare(self, sender: NodeId, view: View, out: Outbox) -> None:
        """Promise, unless a later view was promised; the answer says by which one."""
        latest = max((self.active, *self.promised))
        if view > latest:
            self.promise(view, out)
        out.send(sender, Prepared(max(view, latest)))
        if latest == self.active and latest >= view:
            out.send(sender, Activate(latest))

    def on_prepared(self, sender: NodeId, view: View, out: Outbox) -> None:
        """Count those who have promised; who has heard of a later view makes this one obsolete."""
        if not self.promised:
            return
        if view > self.promised[-1]:
            self.promise(view, out)
        if view == self.promised[-1]:
            self.agreed.add(sender)
            self.activate_if_all_agree(out)

    def activate_if_all_agree(self, out: Outbox) -> None:
        """A view that all have promised is in force."""
        if self.agreed.issuperset(self.nodes):
            view = self.promised[-1]
            for node in self.nodes:
                if node != self.id:
                    out.send(node, Activate(view))
            self.activate(view, out)

    def activate(self, view: View, out: Outbox) -> None:
        """Serve by this view, if it is news."""
        if view <= self.active:
            return
        self.active = view
        self.promised = tuple(later for later in self.promised if later > view)
        self.keep_views(out)
        self.tell_who_waits(out)

    def keep_views(self, out: Outbox) -> None:
        """Write down what this node serves by; nothing else outlives it."""
        out.store("views", (self.active, self.promised))
        out.sync()

    def tell_who_waits(self, out: Outbox) -> None:
        """Answer those whose view, or a later one, is in force."""
        for client, (msg_id, view) in self.waiting.items():
            if view <= self.active:
                out.send(client, Resized(msg_id))
