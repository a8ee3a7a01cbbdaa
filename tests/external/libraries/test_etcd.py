"""The Raft suite upholds etcd's Raft library, and finds a published bug and three mistakes in its use."""

from __future__ import annotations

from pathlib import Path

import pytest
from etcd_releases import build, copy_adapter
from library_runs import assert_replays_exactly, conform, edit

MISTAKES = {
    "reply before sync": [
        ("n.env.Sync()", "if hasSnapshot { n.env.Sync() }"),
        ("n.save(ready)", "n.save(ready); if ready.MustSync { defer n.env.Sync() }"),
    ],
    "read without ReadIndex": [
        (
            "n.raw.ReadIndex(context)",
            "if s := n.raw.Status(); s.Lead == s.ID { n.env.Readable(context, 0) } else { n.env.Refuse(context) }",
        ),
    ],
    "vote not saved": [
        ('"hard_state", ready.HardState', '"hard_state", &pb.HardState{Term: ready.Term, Commit: ready.Commit}'),
    ],
}
"""The edits of the adapter: the old text and the new one."""


def test_the_current_release_is_upheld(tmp_path: Path) -> None:
    result = conform(tmp_path, "raft", build(copy_adapter(tmp_path)))
    assert result.verdict == "upheld"
    assert {claim["verdict"] for claim in result.claims.values()} == {"upheld"}


def test_a_new_leader_of_release_3_1_0_serves_a_stale_read(tmp_path: Path) -> None:
    """The other claims are left out, because the pre-vote of the releases 3.1 has bugs of its own."""
    result = conform(tmp_path, "raft", build(copy_adapter(tmp_path, "v3.1.0")), "--claim", "linearizable", "-x")
    assert result.refuted == ["linearizable"]
    assert_replays_exactly(tmp_path, result.claims["linearizable"])


def test_release_3_1_2_serves_no_stale_read(tmp_path: Path) -> None:
    result = conform(tmp_path, "raft", build(copy_adapter(tmp_path, "v3.1.2")), "--claim", "linearizable")
    assert result.verdict == "upheld"


@pytest.mark.parametrize(
    ("mistake", "claim"),
    [
        ("reply before sync", "durable"),
        ("read without ReadIndex", "linearizable"),
        ("vote not saved", "remembers_votes"),
    ],
)
def test_a_mistake_in_the_use_of_the_library_is_found(tmp_path: Path, mistake: str, claim: str) -> None:
    adapter = copy_adapter(tmp_path)
    for old, new in MISTAKES[mistake]:
        edit(adapter / "main.go", old, new)
    result = conform(tmp_path, "raft", build(adapter), "--claim", claim, "-x")
    assert result.refuted == [claim]
