"""The Raft suite finds a bug of MicroRaft, and a mistake in its use. Needs Java 25 and Maven."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from library_runs import conform, copy_example, edit, run

JAVA = "java -ea -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp target/adapter.jar"
"""Runs the adapter with the library's assertions. The other options save CPU time in a short-lived process."""

STUCK_IN_PRE_VOTE = "available_with_majority:stuck:PreVoteRequest+PreVoteResponse"


def copy_adapter(folder: Path) -> Path:
    copy_example("hosts/java", folder)
    return copy_example("libraries/microraft", folder)


def build(adapter: Path) -> Path:
    run(adapter, shutil.which("mvn") or "mvn", "--batch-mode", "package")
    return adapter


@pytest.fixture(scope="module")
def adapter(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build(copy_adapter(tmp_path_factory.mktemp("microraft")))


def test_a_majority_can_stay_without_a_leader(adapter: Path) -> None:
    """`--known` skips the shrinking, in which each run would wait for the whole deadline."""
    result = conform(adapter, "raft", f"{JAVA} Adapter", "--runs", "20", "--known", STUCK_IN_PRE_VOTE)
    assert result.failures == [STUCK_IN_PRE_VOTE]


def test_the_library_is_upheld_if_nodes_adopt_the_term_of_a_refused_pre_vote(adapter: Path) -> None:
    assert conform(adapter, "raft", f"{JAVA} -DadoptTerms=true Adapter", "--runs", "20").verdict == "upheld"


def test_a_store_that_forgets_the_vote_is_refuted(tmp_path: Path) -> None:
    broken = copy_adapter(tmp_path)
    edit(broken / "src/Disk.java", 'storeAndSync("term"', 'if (term.getVotedFor() == null) storeAndSync("term"')
    result = conform(build(broken), "raft", f"{JAVA} Adapter", "--claim", "remembers_votes", "-x")
    assert result.refuted == ["remembers_votes"]
