"""What the directory writes down, and what a shard knows of writes, in single steps."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from upheld.impl.consensus.messages import Command
from upheld.impl.node import MS, Context, Error, RecordingOutbox
from upheld.impl.sharding.directory.reference import Directory, ValueShard
from upheld.impl.sharding.messages import Answer, Ask


def told(places: Directory, node: str, epoch: int) -> None:
    places.apply(1, Command(node, 0, "place", 7, (node, epoch)))


def test_the_directory_goes_by_the_greatest_epoch_however_late_it_is_told() -> None:
    places = Directory(sessions_max=10)
    told(places, "n3", 3)
    told(places, "n2", 2)
    assert places.get(7) == ("n3", 3)
    told(places, "n2", 4)
    assert places.get(7) == ("n2", 4)


def test_a_write_that_comes_twice_does_not_undo_a_later_one() -> None:
    bare: Any = SimpleNamespace()
    context = Context("n1", ("n1", "n2"), bare, bare, settings={"span_size": 1, "retry_ns": MS})
    shard, out = ValueShard(context), RecordingOutbox()
    late = Ask(1, "put", 1, ("old", "c1", 1), epoch=1)
    for request in (late, Ask(1, "put", 1, ("new", "c2", 1), epoch=1), late, Ask(2, "get", 1, epoch=1)):
        shard.on_message("c1", request, out)
    assert [answer for _, answer in out.sent(Answer)] == [Answer(1), Answer(1), Answer(1), Answer(2, "new")]
    assert not out.sent(Error)
