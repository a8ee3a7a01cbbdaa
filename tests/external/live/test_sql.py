"""`upheld sql` on PostgreSQL, MariaDB and SQLite. Each server is started here, and used with a password and few privileges."""

import json
import runpy
import shlex
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from urllib.parse import quote

import psycopg
import pymysql
import pytest
from probing import EXAMPLES, die_with_parent, eventually, has_recorded

from upheld import Call, Refuted, cluster
from upheld.sql import Aborted, CommitUnknown, SqlClient

EXAMPLE = EXAMPLES / "postgres_txn.py"
START_POSTGRESQL = runpy.run_path(str(EXAMPLE))["START"]
MARIADB_OPTIONS = '--no-defaults --datadir="$PWD/data" --innodb-log-file-size=8M --skip-name-resolve'
START_MARIADB = (
    f"test -d data || mariadb-install-db {MARIADB_OPTIONS} --auth-root-authentication-method=normal --skip-test-db; "
    f"exec /usr/sbin/mariadbd {MARIADB_OPTIONS} --bind-address={{host}} --port={{port}} --socket=socket --pid-file=pid"
)
PASSWORD = "hunter2/@#é"


class Database:
    def __init__(self, scheme, servers):
        self.scheme, self.servers, self.server = scheme, servers, servers.servers[0]
        self.url = f"{scheme}://tester:{quote(PASSWORD, safe='')}@{self.server.host}:{self.server.port}/scratch"

    def administer(self, statement, database="scratch"):
        with closing(connect(self.scheme, self.server, database)) as connection, connection.cursor() as cursor:
            cursor.execute(statement)
            return [row[0] for row in cursor.fetchall()] if cursor.description else []

    def tables(self):
        return self.administer(
            "SELECT table_name FROM information_schema.tables WHERE table_schema IN ('public', 'scratch')"
        )


def connect(scheme, server, database=None):
    address = {"host": server.host, "port": server.port, "autocommit": True}
    if scheme == "postgresql":
        return psycopg.connect(user="postgres", dbname=database, **address)
    return pymysql.connect(user="root", database=database, **address)


@contextmanager
def serve(scheme, command, user, *statements):
    with cluster(command, nodes=1, ready=lambda each: not connect(scheme, each).close(), user=user, startup=120) as up:
        database = Database(scheme, up)
        for statement in statements:
            database.administer(statement, None)
        yield database


@pytest.fixture(scope="module")
def postgresql():
    users = [f"CREATE USER {name} PASSWORD '{PASSWORD}'" for name in ("tester", "guest")]
    with serve("postgresql", START_POSTGRESQL, "postgres", *users, "CREATE DATABASE scratch OWNER tester") as database:
        rules = "host all postgres all trust\nhost all all all scram-sha-256\n"
        (database.server.folder / "data" / "pg_hba.conf").write_text(rules)
        database.administer("SELECT pg_reload_conf()")
        yield database


@pytest.fixture(scope="module")
def mariadb():
    users = [f"CREATE USER {name} IDENTIFIED BY '{PASSWORD}'" for name in ("tester", "guest")]
    grants = [
        "GRANT CREATE, DROP, SELECT, INSERT, UPDATE, DELETE ON scratch.* TO tester",
        "GRANT CREATE ON scratch.* TO guest",
    ]
    with serve("mariadb", ["sh", "-c", START_MARIADB], "mysql", "CREATE DATABASE scratch", *users, *grants) as database:
        yield database


@pytest.fixture(params=["postgresql", "mariadb"])
def database(request):
    database = request.getfixturevalue(request.param)
    yield database
    assert database.tables() == []


@contextmanager
def running(folder, *arguments):
    """Start `upheld sql`, and wait until its clients run concurrently."""
    command = [sys.executable, "-m", "upheld", "sql", "--store", folder, "--json", *arguments]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, preexec_fn=die_with_parent, **pipes) as child:  # noqa: PLW1509
        try:
            eventually(lambda: has_recorded(folder / "sql", '["r",9,'))
            yield child
        finally:
            child.kill()


MONOTONIC = ("read-committed.monotonic monotonic-atomic-view", ["cursor-stability", "read-atomic"])
SNAPSHOT = ("snapshot.strong", ["repeatable-read", "update-serializable"])
STRICT = ("serializable.strict", [])
PLAIN_INNODB = "mariadb repeatable-read --set innodb_snapshot_isolation=OFF"
LEVELS = {
    "postgresql read-committed": ("read-committed", *MONOTONIC),
    "postgresql repeatable-read": ("snapshot", *SNAPSHOT),
    "postgresql serializable": ("serializable", *STRICT),
    "mariadb read-uncommitted": ("read-uncommitted", "read-uncommitted", ["read-committed"]),
    "mariadb read-committed": ("read-committed", *MONOTONIC),
    PLAIN_INNODB: ("read-committed.monotonic", *MONOTONIC),
    "mariadb repeatable-read --set innodb_snapshot_isolation=ON": ("snapshot", *SNAPSHOT),
    "mariadb serializable": ("serializable", *STRICT),
    "sqlite serializable": ("serializable", *STRICT),
}
"""The documented level, the strongest upheld and the weakest refuted."""


@pytest.mark.parametrize("workload", ["list-append", "rw-register"])
@pytest.mark.parametrize("row", LEVELS)
def test_the_level_that_a_database_gives(row, workload, upheld, request, capsys):
    name, *options = row.split()
    documented, strongest, weakest = LEVELS[row]
    if (row, workload) == (PLAIN_INNODB, "rw-register"):  # a blind write does not show which version it replaced
        strongest, weakest = "prefix", ["cursor-stability"]
    url = "sqlite://" if name == "sqlite" else request.getfixturevalue(name).url
    result = upheld("sql", url, "-w", workload, "--json", "--isolation", *options)
    assert result.status == 0, result
    report = json.loads(result.out)
    with capsys.disabled():
        sys.stdout.write(f"\n{row}, {workload}: {report['transactions']['ok']} ok, {report['timing']['seconds']} s ")
    if (row, workload) == (PLAIN_INNODB, "list-append") and "isolation.monotonic-atomic-view" in report["frontier"][
        "refuted"
    ]:
        # Only some runs have a read that misses a transaction which an own append has shown.
        strongest, weakest = "read-committed.monotonic", ["cursor-stability", "monotonic-atomic-view"]
    assert report["verdicts"][0]["consistency"] == f"isolation.{documented}"
    assert report["frontier"]["upheld"] == [f"isolation.{level}" for level in strongest.split()]
    assert sorted(report["frontier"]["refuted"]) == [f"isolation.{level}" for level in weakest]
    assert (report["transactions"]["info"], report["dropped"]) == (0, True)


READ_COMMITTED = "PMP P4 G-single G2-item G2"
HERMITAGE = {
    "postgresql": [READ_COMMITTED, READ_COMMITTED, "G2-item G2", ""],
    "mariadb": [f"G1a G1b G1c OTV {READ_COMMITTED}", READ_COMMITTED, "PMP* P4 G-single* G2-item G2", ""],
}
"""The anomalies of each level according to https://github.com/ept/hermitage, with * for its R/O."""


def test_the_anomalies_agree_with_hermitage(database, upheld):
    settings = ["--set", "innodb_snapshot_isolation=OFF"] * (database.scheme == "mariadb")
    result = upheld("sql", database.url, "--isolation", "all", "--json", *settings)
    assert result.status == 0, result
    for level, expected in zip(json.loads(result.out)["levels"], HERMITAGE[database.scheme], strict=True):
        marks = {"seen": "", "seen-in-updates": "*", "not-tested": "?"}
        seen = [name + marks[each["status"]] for name, each in level["anomalies"].items() if each["status"] in marks]
        assert seen == expected.split()


def test_a_row_leaves_a_mariadb_snapshot(mariadb, upheld):
    result = upheld("sql", mariadb.url, "--set", "innodb_snapshot_isolation=ON", "--runs", "10")
    assert (result.status, "select-for-update" in result.out) == (1, True), result


@pytest.mark.parametrize("change", ["DELETE FROM t WHERE k = 1", "UPDATE t SET g = -1 WHERE k = 1"])
def test_a_row_leaves_a_mariadb_snapshot_on_two_connections(mariadb, change):
    mariadb.administer(
        "CREATE TABLE t (PRIMARY KEY (k), INDEX (g)) SELECT seq k, CAST(seq AS INT) g, 0 v FROM seq_1_to_99"
    )
    try:
        with connect("mariadb", mariadb.server, "scratch") as connection:
            connection.query("SET innodb_snapshot_isolation = ON")
            connection.begin()
            assert connection.query("SELECT v FROM t WHERE g = 1") == 1
            mariadb.administer(change)
            assert connection.query("SELECT v FROM t WHERE g = 1 FOR UPDATE") == 0
            assert connection.query("UPDATE t SET v = 1 WHERE g = 1") == 0
            assert connection.query("SELECT v FROM t WHERE g = 1") == 1
            with pytest.raises(pymysql.Error, match="1020"):
                connection.query("UPDATE t SET v = 1 WHERE k = 1")
    finally:
        mariadb.administer("DROP TABLE t")


@pytest.mark.parametrize("workload", ["mixed", "list-append", "rw-register"])
def test_a_trigger_that_discards_writes_is_refuted(postgresql, upheld, monkeypatch, workload):
    create_table = SqlClient.create_table

    def create_with_trigger(client):
        create_table(client)
        postgresql.administer(
            "CREATE OR REPLACE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RETURN NULL; END$$; "
            f"CREATE TRIGGER lose BEFORE INSERT ON {client.table} FOR EACH ROW WHEN (NEW.k = 1) EXECUTE FUNCTION lose()"
        )

    monkeypatch.setattr(SqlClient, "create_table", create_with_trigger)
    result = upheld("sql", postgresql.url, "-w", workload, "--transactions", "100")
    assert (result.status, "Lost commit" in result.out) == (1, True), result


def test_a_commit_that_may_not_be_replicated_is_indeterminate():
    options = "-c synchronous_standby_names=absent -c synchronous_commit=local -c client_min_messages=error"
    command = [*START_POSTGRESQL[:-1], f"{START_POSTGRESQL[-1]} {options}"]
    cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    client = SqlClient("postgresql://postgres@/postgres", settings={"synchronous_commit": "on"})
    with ThreadPoolExecutor() as pool, serve("postgresql", command, "postgres") as database, closing(client):
        database.administer(f"CREATE TABLE {client.table} (k INTEGER PRIMARY KEY, v TEXT)", None)
        commit = pool.submit(client, Call("txn", None, (("append", 0, 1),), 0), database.server)
        eventually(lambda: database.administer(cancel, None))
        with pytest.raises(CommitUnknown, match="might not have been replicated"):
            commit.result()


def test_consistency_decides_the_status_and_no_password_is_kept(database, upheld, monkeypatch):
    options = ["--isolation", "read-committed", "--consistency", "isolation.snapshot", "--transactions", "500"]
    results = [upheld("sql", database.url, *options), upheld("report", "latest"), upheld("replay", "latest")]
    monkeypatch.setenv("PGPASSWORD", PASSWORD)
    monkeypatch.setenv("MYSQL_PWD", PASSWORD)
    results.append(upheld("replay", "latest", "--json"))
    assert [result.status for result in results] == [1, 0, 2, 1]
    assert "set a stronger one with --isolation" in results[0].out
    files = [path.read_text() for path in Path().rglob("*") if path.is_file()]
    assert not any("hunter2" in text for text in (*files, *(result.out + result.err for result in results)))


@pytest.mark.parametrize(
    ("old", "new", "options", "message"),
    [
        pytest.param("hunter2", "hunter22", [], "cannot connect", id="wrong password"),
        pytest.param("scratch", "absent", [], "cannot connect", id="no such database"),
        pytest.param("scratch", "scratch?password=a&hunter2=b", [], "unsupported parameter", id="unencoded ampersand"),
        pytest.param("tester", "guest", [], "cannot create and drop a table", id="no privilege"),
        pytest.param("", "", ["--set", "absent=1"], "cannot set", id="no such variable"),
    ],
)
def test_an_unusable_database_is_a_usage_error(database, upheld, old, new, options, message):
    result = upheld("sql", database.url.replace(old, new), *options)
    assert (result.status, result.err.count("upheld: ")) == (2, 1)
    assert message in result.err
    assert "hunter2" not in result.err


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_drops_the_table(database, tmp_path, number):
    with running(tmp_path, database.url, "--transactions", "1000000") as child:
        assert len(database.tables()) == 1
        child.send_signal(number)
        assert "Traceback" not in child.communicate()[1]
    assert child.returncode == 128 + number


def test_clients_reconnect_after_a_crash(database, tmp_path):
    with running(tmp_path, database.url, "--isolation", "serializable", "--timeout", "60s") as child:
        with database.servers.fault("kill", nodes=["n1"]):
            pass
        out, err = child.communicate()
    assert child.returncode == 0, (out, err)
    assert any("connection" in message.lower() for message, _ in json.loads(out)["transactions"]["errors"])


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_a_database_that_stays_away_is_undecided_and_its_table_is_named(database, tmp_path, fault):
    options = ["--transactions", "1000000", "--timeout", "3s"]
    with running(tmp_path, database.url, *options) as child, database.servers.fault(fault, nodes=["n1"]):
        out, err = child.communicate()
    database.servers.wait()
    database.administer(err.split("`")[1])
    assert child.returncode == 3, err
    report = json.loads(out)
    assert (report["dropped"], report["frontier"]["upheld"]) == (False, [])


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("RAISE SQLSTATE '40001'", Aborted),
        ("RAISE SQLSTATE '40003'", CommitUnknown),
        ("PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(1)", CommitUnknown),
    ],
)
def test_an_error_of_commit_is_definite_only_if_it_means_rollback(postgresql, statement, expected):
    with closing(SqlClient(postgresql.url)) as client:
        client.create_table()
        postgresql.administer(
            f"CREATE OR REPLACE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {statement}; END$$; "
            f"CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON {client.table} INITIALLY DEFERRED "
            "FOR EACH ROW EXECUTE FUNCTION refuse()"
        )
        with pytest.raises(expected):
            client(Call("txn", None, (("append", 0, 1),), 0))
        assert client(Call("txn", None, (("r", 0, None),), 0)) == (("r", 0, ()),)
        client.drop_table()


@pytest.fixture
def pooled(postgresql):
    """The URL of a PgBouncer that rotates transactions over four server connections."""
    target = f"host={postgresql.server.host} port={postgresql.server.port} user=postgres dbname=scratch"
    lines = (
        *("[databases]", f"postgres = {target}", "[pgbouncer]", "listen_addr={host}", "listen_port={port}"),
        *("unix_socket_dir=", "auth_type=any", "pool_mode=transaction", "default_pool_size=4", "server_round_robin=1"),
    )
    script = f"printf '%s\\n' {shlex.join(lines)} > pool.ini; PATH=$PATH:/usr/sbin exec pgbouncer pool.ini"
    with serve("postgresql", ["sh", "-c", script], "postgres") as pool:
        yield f"postgresql://postgres@{pool.server.host}:{pool.server.port}/postgres"


def test_settings_apply_through_a_pooler_and_do_not_stay_in_it(postgresql, pooled, upheld):
    postgresql.administer("""CREATE SCHEMA "it's 5%" """)
    settings = ["--set", "default_transaction_isolation=serializable", "--set", """search_path=absent,"it's 5%" """]
    for options, level in ((settings, "serializable"), ([], "read-committed")):
        report = json.loads(upheld("sql", pooled, "--transactions", "500", "--json", *options).out)
        assert (report["verdict"], report["database"]["isolation"]) == ("upheld", level)
    postgresql.administer("""DROP SCHEMA "it's 5%" """)  # fails unless it is empty
    with psycopg.connect(pooled, autocommit=True) as connection:
        for _ in range(4):
            changed = connection.execute("SELECT name FROM pg_settings WHERE source = 'session'").fetchall()
            assert {name for (name,) in changed} <= {"application_name", "client_encoding"}  # the pooler sets these


def test_the_reported_level_holds_if_the_default_changes(postgresql, monkeypatch):
    with closing(SqlClient(postgresql.url)) as client:
        for default in ("serializable", r"read\ committed"):
            monkeypatch.setenv("PGOPTIONS", f"-c default_transaction_isolation={default}")
            assert client.describe().isolation == "serializable"


def test_a_lock_timeout_of_innodb_undoes_the_earlier_statements(mariadb):
    with closing(SqlClient(mariadb.url, settings={"innodb_lock_wait_timeout": "1"})) as client:
        client.create_table()
        with connect("mariadb", mariadb.server, "scratch") as other:
            other.begin()
            other.query(f"INSERT INTO {client.table} VALUES (1, '9')")
            with pytest.raises(Aborted, match="1205"):
                client(Call("txn", None, (("append", 0, 1), ("append", 1, 2)), 0))
        assert client(Call("txn", None, (("r", 0, None),), 0)) == (("r", 0, ()),)
        client.drop_table()


@pytest.fixture
def folder():
    """A folder that the user postgres can reach."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)


def test_the_example_is_upheld_under_faults(capsys):
    runpy.run_path(str(EXAMPLE), run_name="__main__")
    out = capsys.readouterr().out
    assert out.startswith("Upheld"), out
    assert "crash" in out


def test_upheld_live_takes_the_client_under_faults(upheld, folder):
    result = upheld(
        *("live", "--start", shlex.join(START_POSTGRESQL), "--nodes", "1", "--user", "postgres", "--store", folder),
        *("--client", f"{EXAMPLE}:client", "--ready", f"{EXAMPLE}:client.ready", "--definite", "upheld.sql:Aborted"),
        *("--model", "list-append", "--faults", "pause,kill", "--clients", "8", "--seconds", "12"),
    )
    assert result.status == 0, result


def test_asynchronous_commits_are_lost_under_faults(folder):
    client = SqlClient(
        "postgresql://postgres@/postgres", isolation="serializable", settings={"synchronous_commit": "off"}
    )
    command = [*START_POSTGRESQL[:-1], f"{START_POSTGRESQL[-1]} -c wal_writer_delay=10s"]
    with cluster(command, nodes=1, ready=client.ready, user="postgres", folder=folder) as servers, closing(client):
        verdict = servers.exercise(client, "list-append", faults="kill", seconds=8, definite=(Aborted,))
    assert isinstance(verdict, Refuted), verdict
