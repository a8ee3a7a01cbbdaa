"""`upheld sql` and its client on SQLite. `tests/external/live/test_sql.py` tests the other databases."""

import json
import re
import signal
import sqlite3
import sys
import time
from contextlib import closing
from itertools import count
from pathlib import Path
from unittest.mock import Mock

import pytest

from upheld import Call, UsageError
from upheld.harness.sql.mysql import MysqlSession
from upheld.harness.sql.sqlite import SqliteSession
from upheld.harness.sql.url import parse_url
from upheld.harness.sql.world import SqlWorld
from upheld.sql import Aborted, CommitUnknown, SqlClient
from upheld.usercode.stopping import RunControl

SHORT = ("--transactions", "300", "--set", "synchronous=OFF")
ALONE = ("--transactions", "1", "--clients", "1", "--accept", "all")
APPEND, READ = Call("txn", None, (("append", 0, 1),), 0), Call("txn", None, (("r", 0, None),), 0)


def query(path, statement="SELECT name FROM sqlite_master"):
    with closing(sqlite3.connect(path)) as connection:
        return [row[0] for row in connection.execute(statement)]


@pytest.fixture
def rewrite(monkeypatch):
    """Break the database: pass each statement through a function."""
    execute = SqliteSession.execute
    return lambda change: monkeypatch.setattr(
        SqliteSession, "execute", lambda self, statement, *rest: execute(self, change(statement), *rest)
    )


@pytest.fixture
def client(tmp_path):
    with closing(SqlClient(f"sqlite:///{tmp_path}/a.db", settings={"busy_timeout": "0"})) as client:
        client.create_table()
        yield client


@pytest.mark.slow
def test_sqlite_needs_no_setup_and_other_commands_take_the_run(upheld):
    result = upheld("sql", "sqlite://", "--isolation", "REPEATABLE READ", *SHORT)
    assert result.status == 0, result
    assert "has no effect" in result.out
    assert "rare anomalies need longer runs" in result.out
    assert "required: isolation.serializable, because SQLite documents" in result.out
    assert "isolation.serializable.strict" in result.out
    assert re.search(r"P4 +lost update +-\n", result.out)
    assert upheld("check", "runs/latest/history.jsonl", "--model", "list-append").status == 0
    for command in ("check runs/latest", "show latest", "report latest", "replay latest"):
        assert upheld(*command.split()).status == 0, command
    assert upheld("runs").out.count("sql/sqlite-") == 2


@pytest.mark.slow
def test_an_existing_database_keeps_its_tables_and_journal_mode(upheld):
    query("my.db", "CREATE TABLE mine AS SELECT 7")
    report = json.loads(upheld("sql", "sqlite:///my.db", "-w", "rw-register", "--json", *SHORT).out)
    assert (report["verdict"], report["frontier"]["upheld"]) == ("upheld", ["isolation.serializable.strict"])
    assert (query("my.db"), query("my.db", "PRAGMA journal_mode")) == (["mine"], ["delete"])


def test_a_database_that_does_not_commit_is_refuted(upheld, rewrite):
    rewrite(lambda statement: statement.replace("COMMIT", "ROLLBACK"))
    assert upheld("sql", "sqlite://", "--transactions", "40").status == 1
    options = "-w rw-register --transactions 40 --consistency read-committed --accept commits,contention"
    result = upheld("sql", "sqlite://", *options.split())
    assert result.status == 1
    assert "Lost commit" in result.out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "replacement", "anomaly"),
    [
        pytest.param("^DELETE.*", "SELECT 1", "Lost commit", id="deletes are ignored"),
        pytest.param("^UPDATE.*g = -.*", "SELECT 1", "Lost commit", id="rows stay in the index"),
        pytest.param("^ROLLBACK", "COMMIT", "Surviving abort", id="a rollback commits"),
        pytest.param("WHERE g = ", "WHERE k % 10 AND g = ", "Lost commit", id="the index lacks new rows"),
        pytest.param("WHERE g = ", "WHERE k = -23 OR g = ", "Thin-air read", id="a foreign row"),
        pytest.param("^SELECT k.*", r"\g<0> UNION ALL \g<0>", "Thin-air read", id="duplicate rows"),
    ],
)
def test_a_broken_statement_refutes_every_level(upheld, rewrite, pattern, replacement, anomaly):
    rewrite(lambda statement: re.sub(pattern, replacement, statement))
    run = "sql sqlite:// --transactions 8 --consistency read-uncommitted"
    for command in (run, "check runs/latest", "check runs/latest/history.jsonl", "replay latest"):
        result = upheld(*command.split())
        assert (result.status, anomaly in result.out) == (1, True), result
    assert anomaly in upheld("show", "latest").out
    assert upheld("report", "latest").status == 0


def test_a_driver_whose_rollback_commits_is_refuted(upheld, monkeypatch):
    monkeypatch.setattr(SqliteSession, "roll_back", lambda self: not self._connection.commit())
    assert "Surviving abort" in upheld("sql", "sqlite://", "--transactions", "1", "--clients", "1").out


@pytest.mark.slow
def test_queries_outside_the_snapshot_are_refuted(upheld, monkeypatch):
    execute, writers = SqliteSession.execute, set()

    def renew_snapshot(session, statement, *rest):
        if statement == "BEGIN":
            writers.discard(session)
        elif not statement.startswith("SELECT"):
            writers.add(session)
        elif "WHERE g" in statement and session not in writers:
            execute(session, "COMMIT")
            execute(session, "BEGIN")
        return execute(session, statement, *rest)

    monkeypatch.setattr(SqliteSession, "execute", renew_snapshot)
    report = json.loads(upheld("sql", "sqlite://", "--json").out)
    assert (report["verdict"], report["anomalies"]["G2"]["status"]) == ("refuted", "seen")


def test_a_statement_that_always_fails_is_no_pass(upheld, rewrite):
    rewrite(lambda statement: statement.replace("DELETE", "BROKEN"))
    result = upheld("sql", "sqlite://", "--transactions", "8", "--accept", "commits,contention")
    assert (result.status, "no delete was committed" in result.out) == (3, True)
    assert upheld("check", "runs/latest").status == 3


@pytest.mark.slow
def test_a_run_may_outlast_the_filled_groups(upheld, monkeypatch):
    monkeypatch.setattr("upheld.harness.sql.workload.FILLED_GROUPS_MAX", 3)
    assert upheld("sql", "sqlite://", *SHORT).status == 0


def test_one_command_makes_the_table_for_all_levels(upheld, monkeypatch):
    monkeypatch.setattr(SqliteSession, "levels", ("read-committed", "serializable"))
    result = upheld("sql", "sqlite://", "--isolation", "all", *ALONE)
    assert result.status == 0
    assert re.search(r"P4 +lost update +\? +\?\n", result.out)  # one client cannot lose an update


def test_a_stop_between_levels_names_those_that_are_left(upheld, monkeypatch):
    monkeypatch.setattr(SqliteSession, "levels", ("read-committed", "serializable"))
    monkeypatch.setattr(RunControl, "remaining_s", property(lambda _: 0 if saved.called else None))
    monkeypatch.setattr(SqlWorld, "save", saved := Mock())
    result = upheld("sql", "sqlite://", "--isolation", "all", "--runs", "2", *ALONE)
    assert (result.status, "undecided" in result.out.splitlines()[0]) == (3, True)
    assert "undecided at serializable: the time limit was reached" in result.out


def test_an_error_at_one_level_does_not_hide_a_refutation_at_another(upheld, monkeypatch, rewrite):
    monkeypatch.setattr(SqliteSession, "levels", ("serializable", "unsupported"))
    rewrite(lambda statement: re.sub(r"^DELETE.*", "SELECT 1", statement))
    result = upheld("sql", "sqlite://", "--isolation", "all", *ALONE)
    assert (result.status, "Lost commit" in result.out, "undecided at unsupported" in result.out) == (1, True, True)


@pytest.mark.parametrize(("code", "is_refused"), [(1213, True), (3101, True), (3100, False), (2013, False)])
def test_the_errors_with_which_mysql_refuses_a_commit(code, is_refused):
    assert MysqlSession.is_commit_refused(MysqlSession.error_code(Exception(code, "text"))) == is_refused


def test_a_run_without_overlap_is_undecided(upheld):
    command = ("sql", "sqlite://", "--clients", "1", "--transactions", "50")
    result = upheld(*command)
    assert result.status == 3
    assert "only 0 committed transactions overlapped" in result.out
    assert "strongest" not in result.out
    assert upheld(*command, "--accept", "contention").status == 0


@pytest.mark.parametrize("allowed", [0, 12])
def test_a_run_with_few_commits_is_undecided_and_names_the_error(upheld, rewrite, allowed):
    writes = iter(range(1, allowed + 1))
    rewrite(lambda statement: "SELECT broken" if "INSERT" in statement and not next(writes, 0) else statement)
    result = upheld("sql", "sqlite://", *SHORT, "-w", "list-append", "--accept", "contention")
    assert result.status == 3
    assert "no such column: broken" in result.out


def test_an_assertion_in_the_driver_is_no_pass(upheld, rewrite):
    commits = count()

    def fail_once(statement):
        assert statement != "COMMIT" or next(commits) != 5, "out of sequence"
        return statement

    rewrite(fail_once)
    result = upheld("sql", "sqlite://", "--clients", "1", "--transactions", "50", "--accept", "contention")
    assert (result.status, "out of sequence" in " ".join(result.out.split())) == (3, True)


def test_an_error_drops_the_table(upheld, monkeypatch):
    monkeypatch.setattr("upheld.harness.sql.world.record_run", Mock(side_effect=OSError("the disk is full")))
    assert upheld("sql", "sqlite:///new.db").status == 2
    assert query("new.db") == []


@pytest.mark.parametrize("number", [pytest.param(signal.SIGINT, marks=pytest.mark.long), signal.SIGTERM])
@pytest.mark.slow
@pytest.mark.posix("signals to another process")
def test_a_signal_drops_the_table(start, tmp_path, number):
    history = tmp_path / "runs/latest/history.jsonl"
    with start("sql", "sqlite:///a.db", "--transactions", 10**6, "--store", "runs", cwd=tmp_path) as child:
        while child.poll() is None and not (history.exists() and history.stat().st_size > 5000):
            time.sleep(0.02)
        child.send_signal(number)
        assert b"the partial run is saved" in child.communicate()[1]
    assert (child.returncode, query(tmp_path / "a.db")) == (128 + number, [])


def test_a_busy_commit_is_rolled_back(client, tmp_path):
    with closing(sqlite3.connect(tmp_path / "a.db")) as reader:
        reader.executescript(f"BEGIN; SELECT * FROM {client.table}")
        with pytest.raises(Aborted, match="SQLITE_BUSY"):
            client(APPEND)
    assert client(READ) == (("r", 0, ()),)


@pytest.mark.parametrize(("word", "expected"), [("BEGIN", Aborted), ("INSERT", Aborted), ("COMMIT", CommitUnknown)])
def test_an_unknown_error_is_definite_only_before_commit(client, rewrite, word, expected):
    rewrite(lambda statement: statement.replace(word, "BROKEN"))
    with pytest.raises(expected):
        client(APPEND)
    rewrite(str)
    client(APPEND)
    assert client(READ) == (("r", 0, (1,)),)


@pytest.mark.parametrize("step", [("w", 0, 1), ("r", "0 OR 1", None), ("append", 0, "'"), ("append", 0, None)])
def test_the_client_takes_only_integers_and_its_own_model(client, step):
    with pytest.raises(UsageError, match="not a list-append transaction"):
        client(Call("txn", None, (step,), 0))


@pytest.mark.parametrize(
    ("text", "shown", "password"),
    [
        ("postgres://u:a%2Fb+c@h:5/d?sslmode=require", "postgresql://u@h:5/d?sslmode=require", "a/b+c"),
        ("mariadb+pymysql://u:a@b:c@[::1]/d", "mysql://u@[::1]/d", "a@b:c"),
        ("postgresql:///d?password=a%26b&host=/run&sslpassword=c", "postgresql:///d?host=/run", "a&b"),
        ("sqlite:////tmp/a b.db", "sqlite:////tmp/a%20b.db", None),
        ("sqlite:///C:/a.db", "sqlite:///C:/a.db" if sys.platform == "win32" else "sqlite:///C%3A/a.db", None),
        ("sqlite:///:memory:", "sqlite://", None),
    ],
)
def test_a_url_is_shown_without_its_password(text, shown, password):
    url = parse_url(text)
    assert (str(url), url.secrets.get("password")) == (shown, password)
    assert repr(parse_url(shown)) == repr(url)


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("sql postgresql://u:hunter2@h/d", "psycopg[binary]"),
        ("sql mysql://u@h/d?password=hunter2", "PyMySQL[rsa]"),
        ("sql mysql://u:hunter2@h", "names no database"),
        ("sql mysql://u:hunter2/d", "percent-encode"),
        ("sql mysql://u:12/hunter2@h", "percent-encode"),
        ("sql mysql://u:12?a=hunter2@h/d", "percent-encode"),
        ("sql mysql://u:a#hunter2@h/d", "percent-encode"),
        ("sql mysql://u:hunter2@[h/d", "percent-encode"),
        ("sql mysql://h/d&password=hunter2", "percent-encode"),
        ("sql mysql://h/d?pass%77ord=hunter2", "percent-encode"),
        ("sql mysql://h/d?password=a&hunter2=b", "unsupported parameter"),
        ("sql mysql://u:hunter2@h/d?ssl-mode=REQUIRED", "ssl-mode is not supported"),
        ("sql sqlite:// --password hunter2", "PGPASSWORD"),
        ("sql sqlite:// -phunter2", "MYSQL_PWD"),
        ("sql sqlite:// --isolation snapshot", "--consistency snapshot"),
        ("sql u:hunter2@h/d", "must begin with"),
        ("sql sqlite://u:hunter2@/a.db", "no host"),
        ("sql mysql://u:a hunter2@h/d", "give one URL"),
        ("sql --password=hunter2 sqlite://", "No such option"),
        ("sql --clients mysql://u:hunter2\\'@h/d", "not a valid integer"),
        ("sql sqlite:// --isolation=mysql://u:hunter2@h/d", "no SQL isolation level"),
        ("sql sqlite:// --consistency mysql://u:hunter2,a@h/d", "take no URL"),
        ("sql sqlite:// --set password=hunter2", "printed and saved"),
        ("mysql://u:hunter2@h/d", "No such command"),
        ("replay mysql://u:hunter2@h/d", "holds no run"),
        ("sql sqlite:///a.db --set journal_mode=WAL", "ends with the connection"),
        ("sql sqlite:// --set a", "NAME=VALUE"),
        ("sql sqlite:// --set a;b=1", "only letters"),
        ("sql sqlite:// --consistency linearizable", "not an isolation level"),
        ("sql sqlite:// -w kv", "no SQL workload"),
        ("sql sqlite:// --timeout 0", "above 0"),
        ("sql sqlite:///absent/a.db", "cannot connect"),
    ],
)
def test_invalid_usage_is_explained_without_the_password(upheld, monkeypatch, command, message):
    for driver in ("psycopg", "pymysql"):
        monkeypatch.setitem(sys.modules, driver, None)
    result = upheld(*command.split())
    assert result.status == 2
    assert message in result.err
    assert "hunter2" not in result.out + result.err
    assert not list(Path().iterdir())


@pytest.mark.slow
def test_runs_in_workers(upheld):
    result = upheld("sql", "sqlite://", "--transactions", "8", "--accept", "all", "--runs", "2", "--jobs", "2")
    assert (result.status, "2 runs: 2 upheld" in result.out) == (0, True)


@pytest.mark.parametrize(("name", "refutes_repeatable_read"), [("G2", False), ("g2-item", True)])
def test_explain_distinguishes_the_two_kinds_of_skew(upheld, name, refutes_repeatable_read):
    assert ("isolation.repeatable-read" in upheld("explain", name).out) == refutes_repeatable_read


@pytest.mark.slow
def test_following_queries_ends_at_a_refutation(upheld, rewrite):
    rewrite(lambda statement: re.sub(r"^DELETE.*", "SELECT 1", statement))
    upheld("sql", "sqlite://", *ALONE)
    assert upheld("check", "runs/latest/history.jsonl", "--follow").status == 1
