"""What the notes of a node show about its log, and what they leave unknown."""

from __future__ import annotations

import pytest
from trace_tables import cases, trace

from upheld.checkers.consensus.replicas import Replicas, SparseReplicas
from upheld.histories.errors import MalformedHistory

NODES = ("n1", "n2", "n3")
TERMS = (1, 2, 3)
THREE = "n1 appended 1 1 a; n1 appended 2 1 b; n1 appended 3 1 c;"
OTHER = "n2 appended 1 1 a; n2 appended 2 2 x; n2 appended 3 2 y; n2 appended 4 2 z;"
RESTART = "n1 crash fault; n1 restart;"


def replay(text, kind=Replicas):
    """Return the state after the notes, and the change that the last one made."""
    replicas = kind(NODES)
    return replicas, [replicas.observe(note) for note in trace(text)][-1]


def draw(log):
    """Return a character for each of the first five indices: the term, `?` if it may be any, or `-` if there is no entry."""
    cells = ""
    for index in range(1, 6):
        terms = [term for term in TERMS if log.may_hold(index, term)]
        cells += "?" if len(terms) > 1 else "".join(map(str, terms)) or "-"
    return cells


def describe(text, kind):
    """Return the log of n1, and what the last note has lost: from which index, and which known entries."""
    replicas, change = replay(text, kind)
    log = draw(replicas["n1"])
    assert draw(replicas["n1"].current_log()) == log
    if change.lost_from is None:
        return log
    return f"{log} lost from {change.lost_from}: {[entry.index for entry in change.lost]}"


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("a gap is empty", "n1 appended 1 1 a; n1 appended 3 1 c", "1-1--"),
        ("an entry is noted again", THREE + "n1 appended 2 1 b", "111--"),
        ("another command replaces one", THREE + "n1 appended 2 1 x", "111-- lost from 2: [2]"),
        ("another term replaces one", THREE + "n1 appended 2 2 b", "121-- lost from 2: [2]"),
        ("a truncation", THREE + "n1 truncated 2", "1---- lost from 2: [2, 3]"),
        ("a truncation after the end", THREE + "n1 truncated 4", "111--"),
        ("a truncation of an unknown entry", "n1 restored 1 null 2 0; n1 truncated 2", "?---- lost from 2: []"),
        ("a snapshot of entries that were not noted", "n1 appended 1 1 a; n1 compacted 3 1", "1??--"),
        ("a gap stays before them", "n1 appended 2 1 a; n1 compacted 3 1", "-1?--"),
        ("a matching snapshot", THREE + "n1 installed 2 1", "111--"),
        ("a conflicting snapshot", THREE + OTHER + "n1 installed 2 2", "12--- lost from 2: [2, 3]"),
        ("a longer one", THREE + OTHER + "n1 installed 4 2", "1222- lost from 2: [2, 3]"),
        ("a snapshot that extends the log", OTHER + "n1 appended 1 1 a; n1 installed 3 2", "122--"),
        ("a snapshot of unknown entries", THREE + "n1 installed 4 2", "???2-"),
        ("it conflicts with the last entry", THREE + "n1 installed 3 2", "??2-- lost from 3: [3]"),
        ("it conflicts with an earlier entry", THREE + "n1 installed 2 2", "?2--- lost from 2: [2, 3]"),
        ("it ends in a gap", "n1 appended 3 1 c; n1 installed 2 2", "?2--- lost from 3: [3]"),
        ("it ends at an unknown entry", "n1 restored 1 null 3 0; n1 installed 2 2", "?2?--"),
        (
            "it ends at a known entry among unknown ones",
            "n1 restored 1 null 3 0; n1 appended 2 1 b; n1 installed 2 2",
            "?2--- lost from 2: [2]",
        ),
        (
            "it ends in a gap before unknown entries",
            "n1 appended 2 1 b; n1 compacted 3 1; n1 installed 1 2",
            "2---- lost from 2: [2]",
        ),
        ("two logs end in its entry", OTHER + "n3 appended 1 2 q; n3 appended 2 2 x; n1 installed 2 2", "?2---"),
        ("its sender has unknown entries", "n2 restored 1 null 1 0; n2 appended 2 2 x; n1 installed 2 2", "?2---"),
        (
            "its sender has filled them in",
            "n2 restored 1 null 1 0; n2 appended 1 1 a; n2 appended 2 2 x; n1 installed 2 2",
            "12---",
        ),
        (
            "they come after its entry",
            "n2 restored 1 null 3 0; n2 appended 1 1 a; n2 appended 2 2 x; n1 installed 2 2",
            "12---",
        ),
        ("a node that is down", THREE + RESTART + "n1 send 1 n2 Ping null", "111--"),
        ("it restores a part", THREE + RESTART + "n1 restored 1 null 2 0", "11--- lost from 3: [3]"),
        ("it restores more", THREE + RESTART + "n1 restored 1 null 4 0", "111?- lost from 5: []"),
        ("it restores nothing", THREE + RESTART + "n1 term 1", "----- lost from 1: [1, 2, 3]"),
        ("a restart without a note of the crash", THREE + "n1 restart; n1 term 1", "----- lost from 1: [1, 2, 3]"),
        ("a crash of an empty log", RESTART + "n1 term 1", "----- lost from 1: []"),
        ("the first start", "n1 start; n1 term 1", "-----"),
        ("it restores its own snapshot", THREE + "n1 compacted 3 1; n1 restored 1 null 3 3", "111--"),
        ("it restores a snapshot that was not noted", THREE + "n1 compacted 1 1; n1 restored 1 null 3 3", "1??--"),
        ("it follows entries that stayed", THREE + "n1 restored 1 null 3 2", "111--"),
        (
            "a truncated snapshot does not vouch for later entries",
            THREE + "n1 compacted 3 1; n1 truncated 2; n1 appended 2 1 b; n1 restored 1 null 2 2",
            "1?---",
        ),
    ),
)
def test_complete_notes(text: str, expected: str) -> None:
    assert describe(text, Replicas) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("a gap is unknown", "n1 appended 1 1 a; n1 appended 3 1 c", "1?1--"),
        ("a conflict deletes the later entries", THREE + "n1 appended 2 2 x", "12--- lost from 2: [2, 3]"),
        ("a conflict at the end", THREE + "n1 appended 3 2 x", "112-- lost from 3: [3]"),
        ("an unknown entry may have matched", "n1 restored 1 null 3 0; n1 appended 2 1 b", "?1???"),
        ("it was the last one", "n1 restored 1 null 2 0; n1 appended 2 1 b", "?1---"),
        ("more may follow it", "n1 committed 2 1; n1 appended 1 1 a", "1????"),
        ("more may follow the last one", "n1 committed 3 1; n1 truncated 3; n1 appended 2 1 b", "?1???"),
        ("a conflict ends the log", "n1 committed 2 1; n1 appended 2 2 x", "?2--- lost from 2: [2]"),
        ("a commit before its entry", "n1 appended 1 1 a; n1 committed 2 1", "?1???"),
        ("a commit before the entry that replaces one", THREE + "n1 committed 2 2", "?2???"),
        ("a commit of a known entry", THREE + "n1 committed 2 1", "111--"),
        ("a gap in a log that may go on", OTHER + "n1 committed 1 1; n1 installed 2 2; n1 truncated 1", "????? lost from 1: [1, 2]"),
        ("a conflicting snapshot", THREE + OTHER + "n1 installed 2 2", "12--- lost from 2: [2, 3]"),
        ("a snapshot at an unknown entry", OTHER + "n1 restored 1 null 3 0; n1 installed 2 2", "12???"),
        ("a snapshot of unknown entries", "n1 installed 2 2", "?2---"),
        ("a restart", THREE + RESTART, "?????"),
        ("two restarts", THREE + RESTART + RESTART, "?????"),
        ("a restart of an empty log", "n2 appended 1 1 a;" + RESTART, "-----"),
        ("it restores a snapshot", THREE + RESTART + "n1 restored 1 null 3 2", "??1-- lost from 1: []"),
        ("it restores at the second attempt", THREE + RESTART + RESTART + "n1 restored 1 null 2 0", "11--- lost from 1: []"),
        ("its terms differ", THREE + RESTART + "n1 restored 1 null 3 1; n1 log_terms 2 [2,2]", "?22--"),
    ),
)  # fmt: skip
def test_sparse_notes(text: str, expected: str) -> None:
    assert describe("n3 appended 1 3 q;" + text, SparseReplicas) == expected


@pytest.mark.parametrize(
    ("text", "indices"),
    [
        pytest.param("n1 committed 1 1; n1 committed 3 1", [2, 3], id="only the new entries"),
        pytest.param("n1 term 2; n1 committed 2 1; n1 term 2; n1 committed 2 1", [], id="the same term"),
        pytest.param("n1 term 2; n1 committed 2 1; n1 term 1; n1 committed 2 1", [1, 2], id="a lower term"),
        pytest.param("n1 committed 3 1; n1 truncated 2; n1 appended 2 2 x; n1 committed 2 2", [2], id="a truncation"),
        pytest.param(OTHER + "n1 committed 3 1; n1 installed 3 2; n1 committed 3 2", [2, 3], id="a snapshot"),
    ],
)
def test_an_entry_is_reported_as_committed_once_for_the_lowest_term(text: str, indices: list[int]) -> None:
    _, change = replay(THREE + text)
    assert [entry.index for entry in change.committed] == indices


@pytest.mark.parametrize(
    ("text", "is_leader"),
    [
        pytest.param("n1 leads 2; n1 term 2", True, id="it notes its term again"),
        pytest.param("n1 leads 2; n1 term 3", False, id="it notes a higher term"),
        pytest.param("n1 leads 2; n2 leads 3", True, id="it has not heard of its successor"),
    ],
)
def test_a_node_leads_until_it_notes_a_higher_term(text, is_leader) -> None:
    _, change = replay(f"{text}; n1 appended 1 2 a")
    assert (change.leads is not None) == is_leader


CONFIGURED = 'n1 configured 0 ["n1"]; n1 configured 2 ["n1","n2"];'


@pytest.mark.parametrize(
    ("text", "indices", "committed"),
    [
        pytest.param(CONFIGURED + "n1 committed 1 1", [0, 2], 0, id="a pending change"),
        pytest.param(CONFIGURED + "n1 committed 2 1", [2], 2, id="a committed change"),
        pytest.param(CONFIGURED + 'n1 configured 2 ["n1","n3"]', [0, 2], 0, id="a replaced change"),
        pytest.param(CONFIGURED + "n1 committed 2 1; n1 truncated 2", [2], None, id="a truncated commit"),
        pytest.param('n1 configured 2 ["n1"]', [2], None, id="only a pending change"),
    ],
)
def test_configurations_in_force(text: str, indices: list[int], committed: int | None) -> None:
    replicas, _ = replay(text)
    last_committed = replicas["n1"].configurations.last_committed
    assert [each.index for each in replicas.in_force("n1")] == indices
    assert (last_committed and last_committed.index) == committed


@pytest.mark.parametrize("members", ["n1", "[1]"])
def test_members_are_a_list_of_names(members: str) -> None:
    with pytest.raises(MalformedHistory, match="the members are not a list of nodes"):
        replay(f"n1 configured 0 {members}")
