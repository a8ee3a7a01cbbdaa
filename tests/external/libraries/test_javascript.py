"""The CRDT suites find bugs of Yjs, Automerge and Collabs, and uphold the fixed releases. Needs Node.js and npm."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Callable
from functools import cache
from pathlib import Path

import pytest
from library_runs import SuiteResult, assert_replays_exactly, conform, copy_example, run

ADAPTER = "node adapter.cjs"
KINDS = ("counter", "set", "register", "mv-register", "map", "list", "text")
FEW_RUNS = ("--runs", "40")

Install = Callable[..., Path]


@pytest.fixture(scope="module")
def install(tmp_path_factory: pytest.TempPathFactory) -> Install:
    """Return a function that copies an example and installs its library, or else another release of it."""

    @cache
    def install_once(example: str, *release: str) -> Path:
        root = tmp_path_factory.mktemp(example)
        copy_example("hosts/javascript", root)
        folder = copy_example(f"libraries/{example}", root)
        run(folder, shutil.which("npm") or "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", *release)
        return folder

    return install_once


@pytest.fixture(scope="module")
def old_yjs(install: Install) -> SuiteResult:
    return conform(install("yjs", "yjs@13.5.5"), "crdt-list", ADAPTER)


def test_old_yjs_shows_a_wrong_array_after_a_transaction(old_yjs: SuiteResult) -> None:
    """https://github.com/yjs/yjs/issues/297"""
    claim = old_yjs.claims["local_effect"]
    assert claim["anomaly"] == "wrong-local-effect"
    assert any("run_transaction" in line for line in claim["story"])


def test_a_failure_replays_exactly(install: Install, old_yjs: SuiteResult) -> None:
    assert_replays_exactly(install("yjs", "yjs@13.5.5"), old_yjs.claims["local_effect"])


def test_old_automerge_reuses_an_id_after_a_load(install: Install) -> None:
    """https://github.com/automerge/automerge-classic/issues/145"""
    result = conform(install("automerge-classic", "automerge@0.9.2"), "crdt-list", ADAPTER)
    headline, *calls = result.claims["no_exceptions"]["story"]
    assert "Duplicate list element ID" in headline
    assert any("load(saved" in line for line in calls)


def test_collabs_forgets_a_deletion_in_a_merge(install: Install) -> None:
    result = conform(install("collabs"), "crdt-list", ADAPTER, "--claim", "merge_laws", "--seed", "0", "-x")
    assert result.claims["merge_laws"]["anomaly"] in {"not-associative", "not-commutative"}


def test_collabs_delivers_out_of_causal_order_after_a_load(install: Install) -> None:
    result = conform(install("collabs"), "crdt-list", ADAPTER, "--claim", "no_exceptions", "--seed", "0", "-x")
    headline, *calls = result.claims["no_exceptions"]["story"]
    assert "Invalid position" in headline
    assert any("load(saved" in line for line in calls)


def test_the_bugs_of_collabs_need_neither_upheld_nor_the_adapter(install: Install) -> None:
    folder = install("collabs")
    script = shutil.copy(Path(__file__).with_name("collabs_bugs.cjs"), folder)
    lists = json.loads(run(folder, "node", script))
    assert lists == {"reordered": [[], ["deleted"]], "merged": [["a", "b"], ["a", "b", "deleted"]]}


@pytest.mark.parametrize("example", ["yjs", "automerge-classic"])
def test_a_fixed_release_passes_the_suite_that_found_the_bug(install: Install, example: str) -> None:
    assert conform(install(example), "crdt-list", ADAPTER).verdict == "upheld"


@pytest.mark.parametrize(
    ("example", "kind"),
    [
        *(("automerge", kind) for kind in KINDS if kind != "map"),
        *(("yjs", kind) for kind in KINDS if kind != "list"),
        ("automerge-classic", "text"),
    ],
)
def test_a_current_release_is_upheld(install: Install, example: str, kind: str) -> None:
    assert conform(install(example), f"crdt-{kind}", ADAPTER, *FEW_RUNS).verdict == "upheld"


def test_the_map_of_automerge_joins_two_strings_in_a_merge(install: Install) -> None:
    """One merge brings both the deletion of a string and a concurrent put. The key then shows both strings, joined."""
    folder = install("automerge")
    assert conform(folder, "crdt-map", ADAPTER, *FEW_RUNS, "--claim", "merge_laws", "-x").refuted == ["merge_laws"]
    script = Path(__file__).with_name("automerge_joined_strings.cjs").read_text(encoding="utf-8")
    output = subprocess.check_output(["node"], input=script, cwd=folder, text=True)
    assert output == "after the merge: keptdeleted; after a save and load: kept\n"


def test_the_map_of_classic_automerge_has_no_arbitration_order(install: Install) -> None:
    """Of concurrent puts, that of the highest actor wins. No order of all puts agrees with both this and causality."""
    result = conform(install("automerge-classic"), "crdt-map", ADAPTER, *FEW_RUNS)
    assert result.refuted == ["semantics"]
    assert result.claims["semantics"]["anomaly"] == "no-arbitration-order"


@pytest.mark.parametrize(("suite", "file"), [("linearizable-store", "store.cjs"), ("crdt-counter", "counter.cjs")])
def test_a_skeleton_is_upheld(tmp_path: Path, suite: str, file: str) -> None:
    assert conform(copy_example("hosts/javascript", tmp_path), suite, f"node {file}", "--runs", "8").verdict == "upheld"


def test_the_host_simulates_clocks_and_random_numbers(tmp_path: Path) -> None:
    folder = copy_example("hosts/javascript", tmp_path)
    (folder / "sources.cjs").write_text(
        """require('./upheld.cjs').serve({ raft: class {
          async onStart (out) {
            console.log('not an answer')
            out.note('clocks', Date.now(), new Date().getTime(), performance.now())
            out.note('random', Math.random(), crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(1))[0])
          }
        } })""",
        encoding="utf-8",
    )
    start = {"event": "start", "handle": 1, "wall_ns": 5_000_000, "monotonic_ns": 2_000_000}
    events = [{"event": "hello", "suite": "raft"}, *({**start, "seed": seed} for seed in (1, 1, 2))]
    lines = "".join(f"{json.dumps(event)}\n" for event in events)
    done = subprocess.run(["node", "sources.cjs"], cwd=folder, input=lines, capture_output=True, text=True, check=True)
    _, first, repeated, other = (json.loads(line)["ok"] for line in done.stdout.splitlines())
    assert first[0] == ["note", "clocks", 5, 5, 2]
    assert first == repeated
    assert all(one != two for one, two in zip(first[1][2:], other[1][2:], strict=True))
