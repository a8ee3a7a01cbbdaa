"""The Rust host runs its skeletons and raft-rs. The Raft suite finds two bugs of raft-rs, and a mistake in its use."""

from __future__ import annotations

import os
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import TypeAlias

import pytest
from library_runs import assert_replays_exactly, conform, copy_example, edit, run

Build: TypeAlias = Callable[[Path, str], str]


@pytest.fixture(scope="module")
def build(tmp_path_factory: pytest.TempPathFactory) -> Build:
    """`build(crate, name)` returns the command of a binary. The tests share their compiled dependencies."""
    target = Path(os.environ.get("CARGO_TARGET_DIR") or tmp_path_factory.mktemp("target")).absolute()

    def build_binary(crate: Path, name: str) -> str:
        for source in crate.rglob("*.rs"):
            source.touch()  # or cargo would keep the binary of another test
        run(crate, "cargo", "build", "--release", "--bin", name, "--target-dir", target)
        return shlex.quote(str(shutil.copy(shutil.which(name, path=target / "release"), crate)))

    return build_binary


@pytest.fixture
def host(tmp_path: Path) -> Path:
    return copy_example("hosts/rust", tmp_path)


@pytest.fixture
def adapter(host: Path, tmp_path: Path) -> Path:
    return copy_example("libraries/raft-rs", tmp_path)


def test_the_skeleton_works_as_one_node(tmp_path: Path, host: Path, build: Build) -> None:
    result = conform(tmp_path, "raft", build(host, "skeleton"), "--nodes", "1", "--tier", "black-box", "--runs", "20")
    assert result.verdict == "upheld"


def test_the_counter_is_upheld(tmp_path: Path, host: Path, build: Build) -> None:
    assert conform(tmp_path, "crdt-counter", build(host, "counter"), "--runs", "20").verdict == "upheld"


def test_a_panic_is_reported_with_its_line(tmp_path: Path, host: Path, build: Build) -> None:
    edit(
        host / "skeleton.rs", "self.term += 1;", 'self.term += 1; println!("log"); assert!(self.term < 2, "restarted");'
    )
    result = conform(tmp_path, "raft", build(host, "skeleton"), "--nodes", "1", "--claim", "no_exceptions")
    assert result.refuted == ["no_exceptions"]
    assert "panic: restarted" in str(result.claims["no_exceptions"])
    assert "skeleton.rs:" in str(result.claims["no_exceptions"])


def test_the_library_is_upheld_if_only_the_leader_reads(tmp_path: Path, adapter: Path, build: Build) -> None:
    result = conform(tmp_path, "raft", build(adapter, "raft-rs-adapter"))
    assert result.verdict == "upheld"
    assert {claim["verdict"] for claim in result.claims.values()} == {"upheld"}


def test_the_library_serves_a_stale_read_if_followers_forward(tmp_path: Path, adapter: Path, build: Build) -> None:
    edit(adapter / "src/main.rs", "if self.raw.raft.state == StateRole::Leader =>", "if true =>")
    result = conform(tmp_path, "raft", build(adapter, "raft-rs-adapter"), "--claim", "linearizable", "-x")
    assert result.refuted == ["linearizable"]


def test_a_removed_leader_serves_a_stale_read(tmp_path: Path, adapter: Path, build: Build) -> None:
    edit(adapter / "src/main.rs", "self.raw.raft.become_follower(self.raw.raft.term, INVALID_ID);", "")
    result = conform(tmp_path, "raft", build(adapter, "raft-rs-adapter"), "--claim", "linearizable", "-x")
    assert result.refuted == ["linearizable"]


@pytest.mark.parametrize(
    ("program", "output"),
    [
        pytest.param("raft_rs_stale_read.rs", "read index 1, committed 3\n", id="forwarded read"),
        pytest.param("raft_rs_removed_leader.rs", "read index 2, committed 4\n", id="removed leader"),
    ],
)
def test_the_stale_read_needs_neither_upheld_nor_the_adapter(
    adapter: Path, build: Build, program: str, output: str
) -> None:
    shutil.copy(Path(__file__).with_name(program), adapter / "src/main.rs")
    assert run(adapter, *shlex.split(build(adapter, "raft-rs-adapter"))) == output


def test_a_missing_sync_is_found_and_replays_exactly(tmp_path: Path, adapter: Path, build: Build) -> None:
    edit(adapter / "src/main.rs", "env.sync();", "if ready.hs().is_some() { env.sync(); }")
    result = conform(tmp_path, "raft", build(adapter, "raft-rs-adapter"), "--claim", "durable", "-x")
    assert result.refuted == ["durable"]
    assert_replays_exactly(tmp_path, result.claims["durable"])
