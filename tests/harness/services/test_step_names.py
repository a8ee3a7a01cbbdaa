"""The names of an application's steps, as a connection's bytes give them during a run."""

import pytest
from test_exchange_decoders import LOGIN, READY, packet, values

from upheld.harness.services.exchanges.following import Follower
from upheld.harness.services.exchanges.messages import Message
from upheld.harness.services.exchanges.naming import StepNamer


def name(protocol, *requests, reply="OK"):
    return StepNamer(protocol).name([Message(0, each) for each in requests], [Message(0, reply)] * len(requests))


@pytest.mark.parametrize(
    ("protocol", "request_", "text", "subjects"),
    [
        ("http", "POST /v1/orders/17?retry=1 {}", "POST /v1/orders/?", {"/v1/orders"}),
        ("http", "GET /order-7", "GET /order-?", {"/order"}),
        ("http", "GET /carts/1b4e28ba-2fa1-abcd-883f-0016d3cca427", "GET /carts/?", {"/carts"}),
        ("http", "GET /sessions/xQ_vTr-Zb9LmNoPqRsTuVw-aa", "GET /sessions/?", {"/sessions"}),
        ("resp", "set session:k3 'a b'", "SET session:?", {"session:?"}),
        ("resp", "GET cache:grVyN38Nt/d5E1nwag+HSUv==", "GET cache:?", {"cache:?"}),
        ("resp", "GET shop/Orders/pending/k1", "GET shop/Orders/pending/?", {"shop/Orders/pending/?"}),
        ("resp", "EVAL 'return redis.call('GET', KEYS[1])' 1 lock:7 a", "EVAL lock:?", {"lock:?"}),
        ("resp", "EVALSHA 9f0a 1 lock:8 b", "EVAL lock:?", {"lock:?"}),
        ("resp", "EVALSHA 9f0a 0 b", "EVAL", {""}),
        ("postgres", 'SELECT "a"."id" FROM "a" JOIN b ON x FOR UPDATE SKIP LOCKED', "SELECT a", {"a", "b"}),
        ("postgres", "INSERT INTO t VALUES ('a; from b') ON CONFLICT (id) DO UPDATE SET n = 1", "INSERT t", {"t"}),
        ("postgres", "/* from x */ SELECT defer_job(3)", "SELECT defer_job()", {"defer_job()"}),
        ("postgres", "-- set the user's name; from now\nUPDATE users SET a = 1", "UPDATE users", {"users"}),
        (
            "postgres",
            r"INSERT INTO t VALUES (E'\'; --', $$'; from b$$); DELETE FROM u",
            "INSERT t; DELETE u",
            {"t", "u"},
        ),
        ("postgres", "DO $x$ BEGIN UPDATE a SET n = 1; DELETE FROM b; END $x$", "DO a", {"a", "b"}),
        ("postgres", "COMMIT PREPARED 'gid-7'", "COMMIT PREPARED", set()),
    ],
)
def test_a_name_has_the_verb_and_the_subject_without_values(protocol, request_, text, subjects):
    step = name(protocol, request_)
    assert (step.text, step.subjects) == (text, subjects)


@pytest.mark.parametrize("statement", ["BEGIN", "SET x = 1", "SELECT 1", "SAVEPOINT a", "ROLLBACK", "COMMIT"])
def test_a_statement_that_only_prepares_is_no_step(statement):
    assert name("postgres", statement) is None


@pytest.mark.parametrize(
    ("statement", "is_change"),
    [
        ("SELECT a FROM t", False),
        ("SELECT count(*), COALESCE(max(a), 0) FROM t WHERE (b IN (1, 2) AND NOT (c = 'f(x)')) FOR UPDATE", False),
        ("SELECT f()", True),
        ("SELECT debit(id, 5) FROM accounts", True),
        ('SELECT id FROM jobs WHERE "claim" (id)', True),
        ("SELECT own.count(id) FROM jobs", True),
        ("SELECT a INTO copy FROM t", True),
        ("/* /* old */ SELECT a FROM t */ DELETE FROM t", True),
        ("SELECT * FROM fetch_job(1)", True),
        ("WITH a AS (DELETE FROM t RETURNING *) SELECT * FROM a", True),
    ],
)
def test_a_function_may_change_data(statement, is_change):
    assert name("postgres", statement).is_change == is_change


def test_a_pipeline_is_one_step():
    assert name("resp", "MULTI", "SET a 1", "SET a 2", "LPUSH b 1", "EXEC").text == "SET a; LPUSH b; EXEC"


def test_an_unknown_script_is_no_step():
    assert name("resp", "EVALSHA 9f0a 0", reply="NOSCRIPT No matching script") is None


@pytest.mark.parametrize(("reply", "count"), [("nil", 1), ("[]", 1), ("[jobs 7]", 2)])
def test_a_poll_that_finds_work_has_a_second_name(reply, count):
    assert name("resp", "BLPOP jobs 1", reply=reply).aliases == ("BLPOP jobs", "BLPOP jobs -> data")[:count]


@pytest.mark.parametrize(
    ("protocol", "request_", "reply", "has_data"),
    [
        ("http", "GET /seats/7", "200 OK ann", True),
        ("http", "GET /seats/7", "204 No Content", False),
        ("http", "GET /seats/7", "404 Not Found no such seat", False),
        ("http", "POST /seats/7", "409 Conflict", False),
        ("resp", "INCR visits", "204", True),
    ],
)
def test_the_status_says_whether_an_http_request_found_data(protocol, request_, reply, has_data):
    assert name(protocol, request_, reply=reply).has_data == has_data


def test_the_schema_is_not_part_of_the_first_transaction_of_sqlite():
    namer = StepNamer("sqlite")
    for statement in ("CREATE TABLE t (a)", "INSERT INTO t VALUES (1)", "COMMIT"):
        step = namer.name([Message(0, statement)], [Message(0, "ok")])
    assert step.text == "COMMIT of INSERT t"


def follow(turns, size):
    """Return the steps of a conversation whose replies arrive in pieces of this size."""
    follower = Follower()
    steps = []
    for *writes, reply in turns:
        for data in writes:
            follower.on_written(data)
        for start in range(0, len(reply), size):
            steps += follower.on_received(reply[start : start + size])
    return steps


def query(text, tag, status=b"I"):
    return packet(b"Q", text + b"\0"), packet(b"C", tag + b"\0") + packet(b"Z", status)


def failure(text, status):
    return packet(b"Q", text + b"\0"), packet(b"E", b"SERROR\0\0") + packet(b"Z", status)


EXECUTE = packet(b"B", b"\0s\0\0\0" + values(b"5") + b"\0\0") + packet(b"E", b"\0\0\0\0\0") + packet(b"S")
NOTICE = packet(b"N", b"SWARNING\0\0")
each_size = pytest.mark.parametrize("size", [1, 7, 1000])


@each_size
def test_postgres_is_followed_through_transactions_and_prepared_statements(size):
    turns = [
        (LOGIN[:8], b"N"),
        (LOGIN[8:], packet(b"R", b"\0\0\0\0") + READY),
        (packet(b"P", b"s\0UPDATE accounts SET total = $1\0\0\0") + packet(b"S"), packet(b"1") + READY),
        query(b"BEGIN", b"BEGIN", b"T"),
        query(b"SELECT total FROM accounts", b"SELECT 0", b"T"),
        query(b"COMMIT", b"COMMIT"),
        query(b"BEGIN", b"BEGIN", b"T"),
        (EXECUTE, NOTICE + packet(b"C", b"UPDATE 1\0") + packet(b"Z", b"T")),
        query(b"COMMIT", b"COMMIT"),
        query(b"BEGIN; DELETE FROM jobs", b"DELETE 0", b"T"),
        query(b"COMMIT", b"COMMIT"),
        (EXECUTE, packet(b"C", b"UPDATE 1\0") + READY),
    ]
    assert [(each.text, each.is_visible) for each in follow(turns, size)] == [
        ("SELECT accounts", False),
        ("UPDATE accounts", False),
        ("COMMIT of UPDATE accounts", True),
        ("DELETE jobs", False),
        ("COMMIT", True),  # a poller's, which changed nothing
        ("UPDATE accounts", True),
    ]


BEGIN = query(b"BEGIN", b"BEGIN", b"T")
UPDATE = query(b"UPDATE t SET a = 1", b"UPDATE 1", b"T")
CALL = query(b"SELECT f(a) FROM u", b"SELECT 1", b"T")
COMMIT = query(b"COMMIT", b"COMMIT")
INSERT = query(b"INSERT INTO v VALUES (1)", b"INSERT 0 1")
TRANSACTIONS = {
    "a function writes": ([BEGIN, CALL, COMMIT], ["COMMIT of SELECT u"]),
    "a certain change names the commit": ([BEGIN, CALL, UPDATE, COMMIT], ["COMMIT of UPDATE t"]),
    "BEGIN fails": ([failure(b"BEGIN READ", b"I"), INSERT], ["INSERT v"]),
    "BEGIN is repeated": ([BEGIN, UPDATE, BEGIN, COMMIT], ["COMMIT of UPDATE t"]),
    "an earlier change is no part of it": ([INSERT, BEGIN, UPDATE, COMMIT], ["INSERT v", "COMMIT of UPDATE t"]),
    "a chain": ([BEGIN, query(b"COMMIT AND CHAIN", b"COMMIT", b"T"), UPDATE, COMMIT], ["COMMIT of UPDATE t"]),
    "a savepoint": (
        [BEGIN, UPDATE, failure(b"SET; ROLLBACK", b"E"), query(b"ROLLBACK WORK TO s", b"ROLLBACK", b"T"), COMMIT],
        ["COMMIT of UPDATE t"],
    ),
    "two phases": (
        [
            BEGIN,
            UPDATE,
            query(b"PREPARE TRANSACTION 'a'", b"PREPARE TRANSACTION"),
            INSERT,
            query(b"COMMIT PREPARED 'a'", b"COMMIT PREPARED"),
        ],
        ["PREPARE TRANSACTION", "INSERT v", "COMMIT PREPARED"],
    ),
}


@pytest.mark.parametrize(("turns", "visible"), TRANSACTIONS.values(), ids=TRANSACTIONS)
def test_the_status_of_postgres_decides_which_changes_are_visible(turns, visible):
    assert [each.text for each in follow([(LOGIN, READY), *turns], 1000) if each.is_visible] == visible


def test_the_value_of_a_parameter_is_no_part_of_a_name():
    parse = packet(b"P", b"\0INSERT INTO t VALUES ($1)\0\0\0")
    bind = packet(b"B", bytes(4) + values(b"it's; from me") + bytes(2))
    [step] = follow([(LOGIN, READY), (parse + bind + packet(b"S"), READY)], 1000)
    assert (step.text, step.subjects) == ("INSERT t", {"t"})


@each_size
def test_early_hints_are_no_reply(size):
    hinted = (b"GET /a HTTP/1.1\r\n\r\n", b"HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n")
    assert [(each.text, each.has_data) for each in follow([hinted] * 2, size)] == [("GET /a", False)] * 2


@each_size
def test_a_body_that_comes_after_its_header_is_no_further_step(size):
    post = (
        b"POST /a HTTP/1.1\r\nContent-Length: 3\r\n\r\n",
        b"[5]",
        b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
    )
    get = (b"GET /b HTTP/1.1\r\n\r\n", b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n")
    assert [each.text for each in follow([post, get, post], size)] == ["POST /a", "GET /b", "POST /a"]


@each_size
def test_requests_in_flight_get_their_own_replies(size):
    turns = [(b"*2\r\n$3\r\nGET\r\n$1\r\na\r\n", b"*2\r\n$3\r\nGET\r\n$1\r\nb\r\n", b">1\r\n+push\r\n_\r\n$1\r\nx\r\n")]
    assert [(each.text, each.has_data) for each in follow(turns, size)] == [("GET a", False), ("GET b", True)]


def test_an_unknown_protocol_has_no_steps():
    assert follow([(b"AMQP\0\0\x09\x01 and more", b"\1\0\0")] * 2, 1000) == []
