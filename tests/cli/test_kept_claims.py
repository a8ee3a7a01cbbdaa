"""`check`, `show`, `report` and `check_claim` decide the claims of a kept file or a saved run from its evidence."""

import json
import shutil
from pathlib import Path

import pytest

from upheld import Refuted, Undecided, Upheld, UsageError, check_claim, read_history
from upheld.histories import kept_files
from upheld.testing.fixtures import CheckHistory

ROOT = Path(__file__).resolve().parents[2]
CORPUS, STORED = ROOT / "histories" / "corpus", ROOT / "tests" / "stored" / "kept"
OLDER = STORED / "827d8de5-histories"
TWO_LEADERS = CORPUS / "raft-kv/refuted/votes-twice.jsonl"
EXPIRED = CORPUS / "cache/refuted/ignores-ttl.jsonl"
WITNESS = CORPUS / "catalog/upheld/reference-catalog.stale_reads.jsonl"
CELL = ROOT / "examples" / "cell.py"
KEEP = ("--keep-going", "--no-shrink", "--histories", "kept")


def edit(source, change=lambda line: line, **record):
    """Write a copy with changed fields of the record, and with changed lines. A line that becomes None is deleted."""
    header, *lines = map(json.loads, source.read_text().splitlines())
    lines = list(filter(None, map(change, lines)))
    notes = sum("process" not in line for line in lines)
    header["upheld_run"] |= {"events": len(lines) - notes, "notes": notes, **record}
    Path("edited.jsonl").write_text("".join(json.dumps(each) + "\n" for each in (header, *lines)))
    return Path("edited.jsonl")


def check(upheld, *arguments):
    result = upheld("check", *arguments, "--json")
    (verdict,) = json.loads(result.out)["histories"][0]["verdicts"]
    return result.status, verdict


def with_fresh_value(line):
    return line | {"value": None} if (line.get("type"), line.get("f")) == ("ok", "get") else line


def test_every_entry_point_cites_the_notes(upheld):
    assert upheld("report", TWO_LEADERS, "-o", "page.html").status == 0
    outputs = (
        upheld("check", TWO_LEADERS).out,
        upheld("check", "-", stdin=TWO_LEADERS.read_bytes()).out,
        upheld("show", TWO_LEADERS).out,
        Path("page.html").read_text(),
        str(check_claim(TWO_LEADERS)),
    )
    for output in outputs:
        assert "Both n3 and n2 lead in term 1" in output
        assert "was recorded" not in output


def test_a_witness_upholds_its_claim(upheld):
    status, verdict = check(upheld, WITNESS)
    assert (status, verdict["is_witness"]) == (0, True)
    assert isinstance(check_claim(WITNESS), Upheld)


def test_the_fixture_decides_the_claim_unless_it_is_asked_another_question(tmp_path):
    check_history = CheckHistory(tmp_path)
    for history in (EXPIRED, read_history(EXPIRED)):
        with pytest.raises(pytest.fail.Exception, match="TTL"):
            check_history(history)
    check_history(WITNESS)
    check_history(EXPIRED, "kv")
    check_history(EXPIRED, consistency="linearizable")


def test_a_model_asks_its_own_question(upheld):
    assert upheld("check", EXPIRED).status == 1
    result = upheld("check", EXPIRED, "--model", "kv")
    assert result.status == 0
    assert "these options check only the history" in result.err
    assert "1 upheld" in upheld("show", EXPIRED, "--model", "kv").out
    assert upheld("check", EXPIRED, "--model", "kv", "--claim", "cache.ttl").status == 2


@pytest.mark.parametrize(
    ("path", "claim", "status", "text"),
    [
        pytest.param(TWO_LEADERS, "votes_once", 1, "voted", id="another claim of the system"),
        pytest.param(
            CORPUS / "raft-kv/refuted/reads-local-state.jsonl", "votes_once", 0, "upheld", id="a claim that holds"
        ),
        pytest.param(EXPIRED, "raft.election_safety", 3, "no node recorded in this run: leads", id="never recorded"),
        pytest.param(EXPIRED, "consensus.decides", 3, "is about raft-kv", id="settings of another system"),
        pytest.param(
            OLDER / "votes-twice.jsonl", "raft.election_safety", 3, "kept with this history: leads", id="not kept"
        ),
        pytest.param(OLDER / "votes-twice.jsonl", "raft.log_matching", 3, "appended", id="a checker that scans"),
        pytest.param(ROOT / "examples/stale.jsonl", "paxos.agreement", 3, "decided", id="plain history"),
        pytest.param(EXPIRED, "cache.tll", 2, "did you mean cache.ttl", id="unknown"),
    ],
)
def test_claim_asks_for_another_built_in_claim(upheld, path, claim, status, text):
    result = upheld("check", path, "--claim", claim)
    assert (result.status, text in result.out + result.err) == (status, True), result


def test_the_recorded_verdict_never_supplies_a_verdict(upheld):
    without_leaders = edit(TWO_LEADERS, lambda line: None if line.get("kind") == "leads" else line)
    assert check(upheld, without_leaders)[0] == 3
    passed = [{"claim": "cache.ttl", "verdict": "upheld"}]
    assert check(upheld, edit(EXPIRED, claims=passed))[0] == 1
    assert check(upheld, edit(EXPIRED, with_fresh_value, claims=passed))[0] == 0


@pytest.mark.parametrize(
    ("change", "record", "reason"),
    [
        pytest.param(with_fresh_value, {}, "does not find what was recorded", id="refutation is gone"),
        pytest.param(with_fresh_value, {"cut_off": "event limit"}, "event limit", id="run was cut off"),
        pytest.param(
            dict,
            {"claims": [{"claim": "cache.ttl", "verdict": "undecided", "reason": "it fails without the mutant"}]},
            "it fails without the mutant",
            id="baseline failed too",
        ),
        pytest.param(dict, {"claims": []}, "counts for no claim", id="no claim"),
    ],
)
def test_the_record_withholds_a_verdict(upheld, change, record, reason):
    status, verdict = check(upheld, edit(EXPIRED, change, **record))
    assert (status, reason in verdict["reason"]) == (3, True)


def test_a_file_that_ends_at_any_earlier_byte_is_an_error(upheld):
    content = EXPIRED.read_bytes()
    ends = [at + 1 for at, byte in enumerate(content) if byte == ord("\n")]
    for size in (*ends[:-1], *(end - 9 for end in ends)):
        Path("cut.jsonl").write_bytes(content[:size])
        for options in ((), ("--model", "kv"), ("--model", "kv", "--lenient", "--accept", "all")):
            assert upheld("check", "cut.jsonl", *options).status == 2, (size, options)
        assert upheld("convert", "cut.jsonl", "cut.edn", "--lenient").status == 2
    assert not Path("cut.edn").exists()


@pytest.mark.parametrize("path", [EXPIRED, OLDER / EXPIRED.name, STORED / "827d8de5" / "raft-kv"])
def test_a_whole_run_is_not_joined(upheld, path):
    result = upheld("check", "--join", path)
    assert (result.status, "omit --join" in result.err) == (2, True)


def test_a_kept_file_in_a_log_is_not_taken_for_a_plain_history(upheld):
    log = b"".join(b"2026-03-01T10:00:00Z INFO " + line for line in EXPIRED.read_bytes().splitlines(True))
    result = upheld("check", "-", stdin=log)
    assert (result.status, "0 of its 3 notes" in result.err) == (2, True)


def test_a_kept_file_is_not_followed(upheld):
    result = upheld("check", EXPIRED, "--follow", "--timeout", "10ms")
    assert (result.status, "omit --follow" in result.err) == (2, True)


@pytest.mark.parametrize(
    "note",
    [
        '{"time":3000000,"node":"n1","kind":"cach',
        '{"time":3000000,"node":"n1","facts":["c"]}',
        '{"time":"soon","node":"n1","kind":"cached","facts":["c"]}',
        '{"time":3000000,"node":"n1","kind":"cached","facts":["c"],"fields":7}',
        '{"time":100000000000000000000,"node":"n1","kind":"cached","facts":["c"]}',
    ],
)
@pytest.mark.parametrize("command", ["check", "check --lenient", "show", "report"])
def test_a_malformed_note_is_an_error_with_its_line(upheld, note, command):
    lines = EXPIRED.read_text().splitlines()
    lines[4] = note
    Path("bad.jsonl").write_text("\n".join(lines) + "\n")
    result = upheld(*command.split(), "bad.jsonl")
    assert (result.status, "bad.jsonl, line 5" in result.err) == (2, True), result


@pytest.mark.parametrize(
    ("cited", "status"),
    [
        pytest.param([1], 2, id="too short"),
        pytest.param([1, "n1", "leads", 3], 2, id="facts are no array"),
        pytest.param([1, "n1", "leads", [], 7], 2, id="fields are no object"),
        pytest.param([1, "n1", "upheld.property", [1, 2]], 0, id="property with other facts"),
        pytest.param([1, "n1", "upheld.output", []], 0, id="output without a line"),
    ],
)
def test_a_note_that_the_header_cites_is_drawn_or_rejected(upheld, cited, status):
    claims = [{"claim": "own", "verdict": "refuted", "anomaly": {"kind": "own", "facts": [cited]}}]
    result = upheld("report", edit(EXPIRED, claims=claims))
    assert (result.status, "edited.jsonl, line 1" in result.err) == (status, status == 2), result


@pytest.mark.parametrize("name", ["votes-twice", "counts-a-stale-grant+without-pre-vote"], ids=["monitor", "mapping"])
def test_a_note_that_the_checker_cannot_read_is_an_error(upheld, name):
    path = TWO_LEADERS.with_stem(name)
    edited = edit(path, lambda line: line | {"facts": []} if "facts" in line else line)
    result = upheld("check", edited)
    assert (result.status, "the checker of raft." in result.err, "Traceback" in result.err) == (2, True, False)


@pytest.mark.parametrize(
    "record",
    [
        {"claims": [{"claim": "planted.py", "verdict": "refuted"}]},
        {"claims": [{"claim": "planted:CLAIMS", "verdict": "refuted"}]},
        {"suite": {"name": "planted.py"}},
        {"suite": {"name": "crdt-set", "attributes": {"__module__": "planted"}}},
        {"suite": {"name": "raft", "settings": {"heartbeat_ns": []}}},
        {"claims": 7},
    ],
)
def test_a_file_names_no_code(upheld, monkeypatch, record):
    Path("planted.py").write_text("open('imported', 'w')")
    monkeypatch.syspath_prepend(Path.cwd())
    result = upheld("check", edit(EXPIRED, **record))
    assert result.status in {2, 3}
    assert "Traceback" not in result.err
    assert not Path("imported").exists()


@pytest.mark.parametrize("target", ["copy.jsonl", "copy.edn", "copy.json"])
def test_convert_writes_the_history_that_the_last_release_kept(upheld, target):
    older = OLDER / EXPIRED.name
    assert (read_history(EXPIRED), read_history(EXPIRED).header) == (read_history(older), read_history(older).header)
    assert "without the notes" in upheld("convert", EXPIRED, target).err
    upheld("convert", older, f"older-{target}")
    assert Path(target).read_bytes() == Path(f"older-{target}").read_bytes()


@pytest.mark.parametrize(
    ("name", "status"),
    [("ignores-ttl", 1), ("reads-local-state", 1), ("votes-twice", 3), ("refuted-seed-5-d844e862", 1)],
)
def test_an_older_failure_opens_whole_and_is_not_upheld(upheld, name, status):
    path = OLDER / f"{name}.jsonl"
    assert upheld("check", path).status == status
    shown = json.loads(upheld("show", path, "--json").out)
    assert len(shown["events"]) == len(path.read_text().splitlines()) - 1
    assert shown["verdicts"][0]["verdict"] == "refuted"
    assert upheld("report", path).status == 0


@pytest.mark.parametrize(
    ("system", "claim"), [("cache", "cache.lru"), ("catalog", "catalog.failover_async_loses")], ids=["claim", "witness"]
)
def test_an_inferred_model_does_not_refute_an_older_file_that_names_its_claim(upheld, system, claim):
    header, *events = (OLDER / "reads-local-state.jsonl").read_text().splitlines(keepends=True)
    origin = {"system": system, "note": f"the minimal failure of {claim} in {system} reference (kind), first shown"}
    Path("older.jsonl").write_text(json.dumps(json.loads(header) | origin) + "\n" + "".join(events))
    assert upheld("check", "older.jsonl", "--consistency", "linearizable").status == 1
    assert check(upheld, "older.jsonl")[0] == 3


def test_an_older_failure_is_presented_as_recorded(upheld):
    upheld("report", OLDER / "votes-twice.jsonl", "-o", "page.html")
    for output in (upheld("show", OLDER / "votes-twice.jsonl").out, Path("page.html").read_text()):
        assert "two-leaders" in output
        assert "was recorded, and not decided again" in output


def test_the_name_of_an_older_file_withholds_a_pass(upheld):
    header, *events = (OLDER / "ignores-ttl.jsonl").read_text().splitlines(keepends=True)
    content = json.dumps(json.loads(header) | {"note": None}) + "\n" + "".join(events)
    for name, status in (("upheld-seed-0-0123abcd.jsonl", 0), ("refuted-seed-0-0123abcd.jsonl", 3)):
        Path(name).write_text(content)
        assert upheld("check", name).status == status
        assert upheld("check", name, "--model", "kv").status == 0


@pytest.mark.parametrize("is_older", [False, True])
def test_a_saved_run_is_decided_from_its_trace(upheld, is_older):
    if is_older:
        shutil.copytree(STORED / "827d8de5", "runs")
    else:
        upheld("replay", TWO_LEADERS.with_suffix(".plan.json"))
    (trace,) = Path("runs/raft-kv").glob("*/trace.jsonl")
    assert check(upheld, trace.parent)[0] == 1
    assert isinstance(check_claim(trace.parent), Refuted)
    assert check(upheld, trace.parent, "--claim", "raft.votes_once")[0] == 1

    trace.write_text("".join(line for line in trace.read_text().splitlines(True) if '"leads"' not in line))
    assert check(upheld, trace.parent)[0] == 3
    assert isinstance(check_claim(trace.parent), Undecided)
    assert "was recorded, and not decided again" in upheld("show", trace.parent).out


def test_a_saved_pass_of_the_users_claim_needs_its_whole_history(upheld):
    run = shutil.copytree(STORED / "7083c47c/pair/as-written-pair.linearizable-0", Path("run"))
    header, *events = (run / "history.jsonl").read_text().replace('null,"time":41', '26,"time":41').splitlines(True)
    (saved,) = json.loads((run / "verdicts.json").read_text())
    (run / "verdicts.json").write_text(json.dumps([saved | {"verdict": "upheld", "anomaly": None}]))
    (run / "record.json").write_text(json.dumps({"events": len(events), "notes": 0}))
    for kept, status in ((events, 0), (events[:-1], 3)):
        (run / "history.jsonl").write_text(header + "".join(kept))
        assert upheld("check", run).status == status


@pytest.mark.slow
def test_a_schedule_is_decided_with_the_claim_of_its_scope(upheld):
    assert upheld("exhaust", "raft-kv", "--mutant", "votes-twice").status == 1
    status, verdict = check(upheld, "latest")
    assert (status, verdict["claim"], "statement" in verdict) == (1, "raft.refines_election", True)


def test_check_claim_needs_a_claim():
    with pytest.raises(UsageError, match="names no claim"):
        check_claim(ROOT / "examples/stale.jsonl")


def test_notes_and_settings_are_masked(upheld, monkeypatch):
    secret = "k7Qw9zXp2LmN4vBt"
    monkeypatch.setenv("API_TOKEN", secret)
    facts = [secret, "postgres://app:hunter2hunter2@db/app"]
    path = edit(
        EXPIRED, lambda line: line | {"facts": facts} if line.get("kind") == "start" else line, exceptions=facts
    )
    compact = (json.dumps(json.loads(line), separators=(",", ":")) for line in path.read_text().splitlines())
    path.write_bytes(kept_files.hide_secrets("".join(f"{line}\n" for line in compact).encode()))
    assert path.read_text().count("***$API_TOKEN***") == 2
    assert "hunter2" not in path.read_text()
    assert isinstance(check_claim(path), Refuted)


@pytest.mark.slow
def test_only_a_replay_decides_the_users_own_claim(upheld):
    upheld("run", CELL, "--variant", "as-written", "--runs", 4, *KEEP)
    path = min(Path("kept").glob("*/refuted-*"))
    status, verdict = check(upheld, path)
    assert (status, "only `upheld replay` can decide cell.linearizable" in verdict["reason"]) == (3, True)
    (shown,) = json.loads(upheld("show", path, "--json").out)["verdicts"]
    assert (shown["verdict"], bool(shown["not_decided"]), bool(shown["anomaly"]["operations"])) == (
        "refuted",
        True,
        True,
    )
    assert upheld("report", path).status == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "run cache --mutant ignores-ttl --runs 7",
        "run cache --mutant ignores-ttl --runs 7 --claim cache.ttl",
        "run raft-kv --mutant log-not-persisted --runs 2",
        "run catalog --runs 3",
        "run bank --mutant never-unlocks --runs 3",
    ],
)
def test_check_agrees_with_the_name_of_each_kept_file(upheld, command):
    upheld(*command.split(), *KEEP)
    statuses = {"refuted": 1, "undecided": 3, "witness": 0, "upheld": 0, "vacuous": 3}
    paths = sorted(Path("kept").glob("*/*"))
    assert paths
    for path in paths:
        result = upheld("check", path)
        assert result.status == statuses[path.name.partition("-")[0]], result.out
