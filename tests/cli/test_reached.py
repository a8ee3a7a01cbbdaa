"""A pass says what it reached: actions and features that never worked, unexecuted code, and the number of runs."""

import json
import sys
from pathlib import Path

import pytest

STORE = """\
from upheld import Budget, Error, SequentialNode
from upheld.conformance import Get, Implementation, Put, Result


class Node(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.rows = {}

    async def handle(self, sender, message):
        import {helper}

        if isinstance(message, Get):
            self.out.send(sender, Result(message.msg_id, {helper}.look_up(self.rows, message.key)))
        elif isinstance(message, Put):
            self.rows[message.key] = message.value
            self.out.send(sender, Result(message.msg_id))
        else:
            self.out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE))
        if len(self.rows) > 10_000:
            self.compact()

    def compact(self):
        self.rows = {}


class Forgetful(Node):
    def compact(self):
        self.rows.clear()


OPTIONS = {"sizes": (1,), "budget": Budget(faults=frozenset({"delay"})), "mutants": (Forgetful,)}
PLAIN = Implementation(Node, **OPTIONS)
DELETING = Implementation(Node, features=["delete"], **OPTIONS)
"""
HELPER = """\
def look_up(rows, key):
    return rows.get(key)


def repair(rows):
    rows.clear()
"""
WITH_FEATURE = """
import dataclasses
from upheld.claims.claim import Feature

def uses(evidence):
    return {uses}

FEATURE = Feature(name="compaction", uses=uses, reason="no node compacted", remedy="lower the threshold")
CLAIMS = [dataclasses.replace(claim, features=(FEATURE,)) for claim in CLAIMS]
"""
CELL = (Path(__file__).parents[2] / "examples" / "cell.py").read_text()
CONFORM = ("conform", "linearizable-store", "--claim", "linearizable", "--runs", 2)


def forget_modules(path):
    for name in [name for name, module in sys.modules.items() if vars(module).get("__file__") == path]:
        del sys.modules[name]


@pytest.fixture
def helper(tmp_path):
    """Write the store, and return its second file, whose name differs from that of every other test's."""
    helper = tmp_path / f"helper_{tmp_path.name}.py"
    helper.write_text(HELPER)
    (tmp_path / "store.py").write_text(STORE.replace("{helper}", helper.stem))
    return helper


@pytest.mark.slow
def test_a_library_that_was_installed_into_a_folder_is_not_measured(upheld, helper):
    metadata = helper.with_name("helper-1.0.dist-info")
    metadata.mkdir()
    (metadata / "RECORD").write_text(f"{helper.name},,\n")
    assert "never executed: Node.compact (in all," in upheld(*CONFORM, "store.py:PLAIN").out


@pytest.mark.slow
@pytest.mark.usefixtures("helper")
def test_a_pass_names_the_unexecuted_functions_and_details_the_lines(upheld):
    details = " ".join(upheld(*CONFORM, "store.py:PLAIN", "--details").out.split())
    assert "never executed: Node.compact, repair (in all, 4 of 14 statements)" in details
    assert "not simulated: races inside a handler" in details
    assert "not tried: cluster sizes other than 1 (--nodes N); clock skew (--faults clock-offset" in details
    assert "store.py: lines 19, 21, 24 functions: Node.compact" in details


@pytest.mark.slow
def test_unexecuted_functions_next_to_executed_code_come_first(upheld, helper):
    helper.with_name("another_library.py").write_text("def unrelated():\n    return 1\n")
    helper.write_text(f"import another_library\nclass Unused:\n    def method(self):\n        return 1\n{HELPER}")
    assert "executed: Node.compact, repair, Unused.method, unrelated" in upheld(*CONFORM, "store.py:PLAIN").out


@pytest.mark.slow
def test_a_crdt_pass_names_its_own_limit_and_no_clock_skew_that_was_injected(upheld):
    Path("adapters.py").write_text((Path(__file__).parents[2] / "examples" / "suites" / "crdts.py").read_text())
    options = ("--claim", "converges", "--runs", 2, "--nodes", 3, "--accept", "all")
    done = upheld("conform", "crdt-set", "adapters.py:Set", *options, "--faults", "clock-offset", "--beyond-budget")
    assert "not tried: cluster sizes other than 3 (--nodes N)\n" in done.out
    assert "not simulated: mutable state that replicas or updates share" in done.out
    assert "removals of absent elements" in " ".join(done.out.split())


@pytest.mark.slow
def test_the_pass_of_a_ring_names_its_limits(upheld):
    Path("ring.py").write_text("def place(key, nodes):\n    return nodes[0]\n")
    done = upheld("conform", "partitioning", "ring.py", "--claim", "valid_owners", "--runs", 1)
    assert done.status == 0
    assert "not tested: hash collisions in large rings" in done.out


@pytest.mark.slow
@pytest.mark.parametrize("jobs", [1, 2])
def test_json_lists_the_unexecuted_code_of_all_files(start, tmp_path, helper, jobs):
    process = start(*CONFORM, "store.py:PLAIN", "--jobs", jobs, "--json", cwd=tmp_path)
    assert json.loads(process.communicate()[0])["code"]["unexecuted"] == [
        {"path": str(helper), "functions": ["repair"], "lines": [6]},
        {"path": str(tmp_path / "store.py"), "functions": ["Node.compact"], "lines": [19, 21, 24]},
    ]


@pytest.mark.slow
@pytest.mark.usefixtures("helper")
def test_resumed_runs_are_not_measured_and_the_output_says_so(upheld):
    command = ("run", "store.py:PLAIN@linearizable-store", "--claim", "store.linearizable", "--runs", 4, "-k")
    command += ("--results", "results.jsonl")
    assert "never executed: Node.compact, repair" in upheld(*command).out
    whole = Path("results.jsonl").read_bytes()
    assert "executed code was not measured" in upheld(*command).out
    Path("results.jsonl").write_bytes(b"".join(whole.splitlines(keepends=True)[:-1]))
    assert "not executed in 1 run (3 more not measured): Node.compact" in upheld(*command).out
    assert Path("results.jsonl").read_bytes() == whole


@pytest.mark.slow
def test_a_file_that_is_edited_and_imported_again_is_measured_again(upheld):
    for name in ("first", "second"):
        Path("system.py").write_text(f"{CELL}\ndef {name}():\n    return 1\n")
        (file,) = json.loads(upheld("run", "system.py", "--runs", 4, "--json").out)["code"]["unexecuted"]
        assert file["functions"] == [name]
        forget_modules(file["path"])


@pytest.mark.slow
@pytest.mark.usefixtures("helper")
def test_an_action_that_never_succeeds_is_undecided_unless_accepted(upheld):
    refused = upheld(*CONFORM, "store.py:DELETING")
    assert (refused.status, "the action delete never worked" in refused.out) == (3, True)
    assert "Made 100 runs, to try the action delete." in refused.out
    accepted = upheld(*CONFORM, "store.py:DELETING", "--accept", "action:delete")
    assert (accepted.status, "not tested: delete" in accepted.out) == (0, True)


@pytest.mark.slow
@pytest.mark.usefixtures("helper")
def test_an_accepted_name_that_the_runs_lack_is_reported(upheld):
    done = upheld(*CONFORM, "store.py:PLAIN", "--accept", "action:delte,action:get")
    assert "--accept action:delte has no effect; the runs have action:get, action:put" in " ".join(done.err.split())
    assert done.err.count("has no effect") == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("uses", "status", "text"),
    [
        pytest.param("0", 3, "the feature compaction never worked: no node compacted", id="never"),
        pytest.param("evidence.history.header.seed == 6", 0, "the feature compaction", id="in a later run"),
        pytest.param("evidence.history.header.seed == 6 or None", 0, "the feature compaction", id="shown later"),
        pytest.param("None", 3, "the feature compaction never worked: no run shows that it did", id="unknown"),
    ],
)
def test_a_feature_must_work_in_one_run(upheld, uses, status, text):
    Path("system.py").write_text(CELL + WITH_FEATURE.format(uses=uses))
    done = upheld("verify", "system.py", "--variant", "reference", "--runs", 4)
    assert (done.status, text in " ".join(done.out.split())) == (status, True), done.out


@pytest.mark.slow
@pytest.mark.usefixtures("helper")
def test_a_claim_about_snapshots_does_not_apply_without_notes_that_could_show_one(upheld):
    with Path("store.py").open("a") as file:
        file.write('SILENT = Implementation(Node, features=["snapshots"], **OPTIONS)\n')
    command = ("conform", "raft", "store.py:SILENT", "--runs", 2, "--accept", "all")
    named = upheld(*command, "--claim", "snapshots")
    assert named.status == 3
    assert "raft.snapshots: not applicable; record the notes `restored`, `installed`" in named.out
    tier = upheld(*command, "--tier", "black-box", "--skip", "durable", "--skip", "available_with_majority")
    assert (tier.status, "raft.snapshots: not applicable" in tier.out) == (0, True), tier.out


@pytest.mark.slow
def test_run_makes_the_requested_runs_or_says_why_it_made_more(upheld):
    one_group = json.loads(upheld("run", "chat", "--claim", "chat.causal_order", "--runs", 2, "--json").out)
    assert ([group["runs"] for group in one_group["groups"]], one_group["code"]) == ([2], None)
    assert "Made " not in upheld("run", "chat", "--claim", "chat.causal_order", "--runs", 2).out
    assert "runs, because --runs applies to each of" in upheld("run", "catalog", "--runs", 2).out
