"""The decoders of HTTP, RESP and PostgreSQL, on whole, partial and damaged streams."""

import random
import struct
from itertools import pairwise
from time import process_time

import pytest

from upheld.harness.services.exchanges import http, postgres, resp, sql
from upheld.harness.services.exchanges.pairing import open_streams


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
    "http with trailers, interim replies and replies without a body": (
        http,
        (
            b"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;x=y\r\na\r\n000\r\nDigest: 5\r\n\r\n"
            b"HEAD /b HTTP/1.1\r\n\r\nGET /c HTTP/1.1\r\n\r\nGET /d HTTP/1.1\r\n\r\n"
        ),
        ["PUT /a a", "HEAD /b", "GET /c", "GET /d"],
        (
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nDigest: 6\r\n\r\n"
            b"HTTP/1.1 103 Early Hints\r\nLink: </s>\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
            b"HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\n"
            b"HTTP/1.1 200 OK\r\nContent-Length: 19\r\n\r\nHTTP/1.1 500 No\r\n\r\n"
        ),
        ["200 OK", "103 Early Hints", "200 OK", "304 Not Modified", "200 OK HTTP/1.1 500 No"],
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


def decode(sent, received, split=lambda data: [data]):
    """Return the protocol, the requests and the replies of a connection whose bytes come in the pieces of `split`."""
    protocol, requests, replies = open_streams(sent[:1])
    decoded_requests = [message for piece in split(sent) for message in requests.feed(piece)]
    decoded_replies = [message for piece in split(received) for message in replies.feed(piece)]
    return protocol, decoded_requests, decoded_replies


def split_into(size):
    return lambda data: [data[at : at + size] for at in range(0, len(data), size)]


def split_at_random(rng):
    def split(data):
        cuts = sorted(rng.choices(range(len(data) + 1), k=rng.randint(1, 8)))
        return [data[start:end] for start, end in pairwise([0, *cuts, len(data)])]

    return split


def texts(messages):
    return [each.text for each in messages]


@each_conversation
def test_messages_are_decoded(decoder, sent, requests, received, replies):
    protocol, decoded_requests, decoded_replies = decode(sent, received)
    assert (protocol, texts(decoded_requests), texts(decoded_replies)) == (decoder.NAME, requests, replies)


@each_conversation
def test_any_split_gives_the_same_messages(decoder, sent, requests, received, replies):
    whole = decode(sent, received)
    for size in range(1, max(len(sent), len(received))):
        assert decode(sent, received, split_into(size)) == whole


@pytest.mark.parametrize("name", CONVERSATIONS)
def test_damaged_bytes_give_the_same_ordered_messages_in_any_split(name):
    _, sent, _, received, _ = CONVERSATIONS[name]
    rng = random.Random(name)
    pieces = [b"", b"\0", b"\xff" * 4, b"-1", b"9" * 18, b"\r\n", b"*1\r\n" * 100]
    for _ in range(500):
        streams = [bytearray(sent), bytearray(received)]
        damaged = rng.choice(streams)
        for _ in range(rng.randint(1, 4)):
            at = rng.randrange(len(damaged) + 1)
            damaged[at : at + rng.randrange(5)] = rng.choice([*pieces, rng.randbytes(rng.randrange(5))])
        _, *whole = decode(*map(bytes, streams))
        _, *split = decode(*map(bytes, streams), split_at_random(rng))
        assert split[0] == whole[0]
        assert split[1][: len(whole[0])] == whole[1][: len(whole[0])]  # the end of a reply depends on its request
        for messages, stream in zip(whole, streams, strict=True):
            ends = [each.end for each in messages]
            assert ends == sorted(set(ends))
            assert all(0 < end <= len(stream) for end in ends)


GET = b"GET / HTTP/1.1\r\n\r\n"
OK = b"HTTP/1.1 200 OK\r\n"
LONG_REPLIES = {
    "rows": (LOGIN, lambda count: packet(b"D", values(b"1", b"ann")) * count + READY),
    "a list": (b"*0\r\n", lambda count: b"*1\r\n*%d\r\n" % count + b"$3\r\njob\r\n" * count),
    "a string": (b"*0\r\n", lambda count: b"$%d\r\n%b\r\n" % (count * 50, b"." * count * 50)),
    "chunks": (GET, lambda count: OK + b"Transfer-Encoding: chunked\r\n\r\n" + b"3\r\nabc\r\n" * count),
    "a body": (GET, lambda count: OK + b"\r\n" + b"." * count * 50),
    "a header": (GET, lambda count: OK + b"Cookie: " + b"." * count * 50 + b"\r\n\r\n"),
}


@pytest.mark.slow
@pytest.mark.parametrize("size", [16, 1 << 30], ids=["in pieces", "whole"])
@pytest.mark.parametrize(("sent", "make_reply"), LONG_REPLIES.values(), ids=LONG_REPLIES)
def test_time_is_linear(sent, make_reply, size):
    def measure(count):
        received = make_reply(count)
        start = process_time()
        _, _, replies = decode(sent, received, split_into(size))
        assert len(replies) == 1
        return process_time() - start

    # Quadratic time would give a factor of 400. The clock may tick as rarely as every 16 ms.
    assert min(measure(20_000) for _ in range(2)) < 80 * measure(1_000) + 0.1


def test_a_published_message_is_no_reply():
    stream = b">2\r\n+subscribe\r\n+a\r\n>2\r\n+invalidate\r\n+a\r\n*3\r\n+message\r\n+a\r\n+b\r\n"
    _, _, replies = decode(b"*", stream, split_into(1))
    assert [each.is_pushed for each in replies] == [False, True, True]


def test_a_copy_and_a_function_call_are_one_request_each():
    start = packet(b"P", b"\0COPY t FROM STDIN\0\0\0") + packet(b"B", bytes(8)) + packet(b"E", bytes(5)) + packet(b"S")
    data = packet(b"d", b"1\n") + packet(b"c") + packet(b"S")
    _, requests, _ = decode(LOGIN + start + data + packet(b"F", struct.pack("!I", 955) + bytes(6)), b"")
    assert texts(requests) == ["log in", "COPY t FROM STDIN", "CALL 955"]


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("-- who's next?\nSELECT ? -- first\n, '--'", "SELECT 5 , '--'"),
        ("/* why? */ SELECT ?", "/* why? */ SELECT 5"),
        (r"SELECT E'\'--', $a$ -- $1 $a$, $1", r"SELECT E'\'--', $a$ -- $1 $a$, 5"),
    ],
)
def test_a_comment_neither_hides_a_statement_nor_takes_a_parameter(statement, expected):
    assert sql.bind(statement, {"1": "5"}) == expected


def test_parameters_are_bound_outside_of_strings():
    bound = sql.bind("SELECT '?', ?, :name, a::name, ?", {"1": "5", "name": "'x'"})
    assert bound == "SELECT '?', 5, 'x', a::name, ?"


def test_the_columns_of_an_orm_are_left_out():
    statement = 'SELECT "t"."id", "t"."name", "t"."total", "t"."owner" FROM "t" WHERE "t"."id" = 1'
    assert sql.abbreviate(statement) == "SELECT … FROM t WHERE id = 1"


def test_an_array_that_resembles_a_published_message_is_a_reply():
    _, _, [reply] = decode(b"*", b"*2\r\n+message\r\n+hello\r\n")
    assert not reply.is_pushed


def test_binary_parameters_are_read_by_their_types():
    parse = packet(b"P", b"\0SELECT $1, $2\0" + struct.pack("!HII", 2, 21, 701))
    bind = packet(b"B", b"\0\0\0\1\0\1" + values(struct.pack("!h", 20_000), struct.pack("!d", 1.5)) + b"\0\0")
    _, [_, request], _ = decode(LOGIN + parse + bind + packet(b"S"), b"")
    assert request.text == "SELECT 20000, 1.5"
