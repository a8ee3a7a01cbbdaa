"""The Raft suite finds two published bugs of etcd's Raft and three mistakes in its use, and upholds the fixes."""

from __future__ import annotations

from pathlib import Path

import pytest
from etcd_releases import build, copy_adapter, fix_reads_with_one_voter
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


def build_with_fixed_members(folder: Path, release: str) -> str:
    """Build the adapter for an old release, without the changes that would expose the bugs of 3.7.0 in it too."""
    adapter = copy_adapter(folder, release)
    edit(adapter / "main.go", '"membership", "leadership-transfer", ', "")
    return build(adapter)


def test_a_removed_leader_of_the_current_release_serves_a_stale_read(tmp_path: Path) -> None:
    result = conform(tmp_path, "raft", build(copy_adapter(tmp_path)), "--claim", "linearizable", "-x")
    assert result.refuted == ["linearizable"]


def test_the_current_release_is_upheld_once_its_reads_are_fixed(tmp_path: Path) -> None:
    adapter = copy_adapter(tmp_path)
    fix_reads_with_one_voter(adapter)
    result = conform(tmp_path, "raft", build(adapter))
    assert result.verdict == "upheld"
    assert {claim["verdict"] for claim in result.claims.values()} == {"upheld"}


def test_a_new_leader_of_release_3_1_0_serves_a_stale_read(tmp_path: Path) -> None:
    """The other claims are left out, because the pre-vote of the releases 3.1 has bugs of its own."""
    result = conform(tmp_path, "raft", build_with_fixed_members(tmp_path, "v3.1.0"), "--claim", "linearizable", "-x")
    assert result.refuted == ["linearizable"]
    assert_replays_exactly(tmp_path, result.claims["linearizable"])


def test_release_3_1_2_serves_no_stale_read(tmp_path: Path) -> None:
    result = conform(tmp_path, "raft", build_with_fixed_members(tmp_path, "v3.1.2"), "--claim", "linearizable")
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
    fix_reads_with_one_voter(adapter)
    for old, new in MISTAKES[mistake]:
        edit(adapter / "main.go", old, new)
    result = conform(tmp_path, "raft", build(adapter), "--claim", claim, "-x")
    assert result.refuted == [claim]
