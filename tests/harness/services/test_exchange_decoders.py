"""The decoders of HTTP, RESP and PostgreSQL, on whole, partial and damaged streams."""

import random
import struct

import pytest

from upheld.harness.services.exchanges import http, postgres, resp, sql


def packet(kind, body=b""):
    return kind + struct.pack("!I", len(body) + 4) + body


def values(*items):
    encoded = (struct.pack("!i", -1) if each is None else struct.pack("!i", len(each)) + each for each in items)
    return struct.pack("!H", len(items)) + b"".join(encoded)


READY = packet(b"Z", b"I")
LOGIN = b"\0\0\0\x08\x04\xd2\x16/" + packet(b"", b"\0\3\0\0user\0u\0\0") + packet(b"p", b"secret\0")

CONVERSATIONS = {
    "http": (
        http,
        b"POST /pay HTTP/1.1\r\nContent-Length: 3\r\n\r\n[5]GET /x HTTP/1.1\r\n\r\n",
        ["POST /pay [5]", "GET /x"],
        b"HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\nHTTP/1.0 200 OK\r\n\r\n7",
        ["201 Created ab", "200 OK 7"],
    ),
    "resp": (
        resp,
        b"*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\na\r\nb\r\n",
        ["HELLO 3", "SET '' 'a b'"],
        b"%1\r\n+proto\r\n:3\r\n-ERR no\r\n*2\r\n$-1\r\n*1\r\n$3\r\n\x80\0a\r\n_\r\n",
        ["[proto 3]", "ERR no", "[nil [·a]]", "nil"],
    ),
    "postgres": (
        postgres,
        LOGIN
        + packet(b"Q", b"BEGIN\0")
        + packet(b"P", b"s\0SELECT a\n FROM t WHERE b = $1::INT AND c = $2\0\0\0")
        + packet(b"B", b"\0s\0\0\0" + values(b"\0\5", b"x") + b"\0\0")
        + packet(b"S")
        + packet(b"X"),
        ["log in", "BEGIN", "SELECT a FROM t WHERE b = 5 AND c = 'x'"],
        b"N"
        + packet(b"R", b"\0\0\0\0")
        + READY
        + packet(b"D", values(b"1", None))
        + packet(b"C", b"SELECT 1\0")
        + READY
        + packet(b"E", b"SFATAL\0VFATAL\0C57P01\0Mterminating\0\0"),
        ["ok", "(1, NULL)", "FATAL 57P01: terminating"],
    ),
}
each_conversation = pytest.mark.parametrize(
    ("decoder", "sent", "requests", "received", "replies"), CONVERSATIONS.values(), ids=CONVERSATIONS
)


@each_conversation
def test_messages_are_decoded(decoder, sent, requests, received, replies):
    assert [each for each in (http, resp, postgres) if each.recognizes(sent)] == [decoder]
    assert [each.text for each in decoder.read_requests(sent)] == requests
    assert [each.text for each in decoder.read_replies(received)] == replies


@each_conversation
def test_more_bytes_change_only_the_last_message(decoder, sent, requests, received, replies):
    for read, stream, texts in ((decoder.read_requests, sent, requests), (decoder.read_replies, received, replies)):
        for size in range(len(stream)):
            found = [each.text for each in read(stream[:size])][:-1]
            assert found == texts[: len(found)]


@pytest.mark.parametrize("name", CONVERSATIONS)
def test_damaged_bytes_give_ordered_messages_and_no_exception(name):
    decoder, sent, _, received, _ = CONVERSATIONS[name]
    rng = random.Random(name)
    pieces = [b"", b"\0", b"\xff" * 4, b"-1", b"9" * 18, b"\r\n", b"*1\r\n" * 100]
    for _ in range(1_500):
        stream = bytearray(rng.choice([sent, received]))
        for _ in range(rng.randint(1, 4)):
            at = rng.randrange(len(stream) + 1)
            stream[at : at + rng.randrange(5)] = rng.choice([*pieces, rng.randbytes(rng.randrange(5))])
        decoder.recognizes(bytes(stream))
        for read in (decoder.read_requests, decoder.read_replies):
            ends = [each.end for each in read(bytes(stream))]
            assert ends == sorted(set(ends))
            assert all(0 < end <= len(stream) for end in ends)


def test_a_published_message_is_no_reply():
    stream = b">2\r\n+subscribe\r\n+a\r\n>2\r\n+invalidate\r\n+a\r\n*3\r\n+message\r\n+a\r\n+b\r\n"
    assert [each.is_pushed for each in resp.read_replies(stream)] == [False, True, True]


def test_parameters_are_bound_outside_of_strings():
    bound = sql.bind("SELECT '?', ?, :name, a::name, ?", {"1": "5", "name": "'x'"})
    assert bound == "SELECT '?', 5, 'x', a::name, ?"


def test_the_columns_of_an_orm_are_left_out():
    statement = 'SELECT "t"."id", "t"."name", "t"."total", "t"."owner" FROM "t" WHERE "t"."id" = 1'
    assert sql.abbreviate(statement) == "SELECT … FROM t WHERE id = 1"


def test_an_array_that_resembles_a_published_message_is_a_reply():
    assert [each.is_pushed for each in resp.read_replies(b"*2\r\n+message\r\n+hello\r\n")] == [False]


def test_binary_parameters_are_read_by_their_types():
    parse = packet(b"P", b"\0SELECT $1, $2\0" + struct.pack("!HII", 2, 21, 701))
    bind = packet(b"B", b"\0\0\0\1\0\1" + values(struct.pack("!h", 20_000), struct.pack("!d", 1.5)) + b"\0\0")
    *_, request = postgres.read_requests(LOGIN + parse + bind + packet(b"S"))
    assert request.text == "SELECT 20000, 1.5"
