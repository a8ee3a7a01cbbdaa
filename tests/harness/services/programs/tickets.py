"""A box office around a store that speaks HTTP. `python tickets.py BUG` runs it, and `python tickets.py store` the store.

Selling a ticket takes its seat, charges for it, and queues a receipt that a thread sends later. Each bug makes one of
these steps unsafe.
"""

# ruff: noqa: T201

import sqlite3
import sys
import time
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer
from threading import Thread

from upheld import Service

VALUES = {}


def serve(server_class, port, function):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            result = function(*self.path.split("/")[1:])
            with suppress(ConnectionError):
                self.wfile.write(f"HTTP/1.0 {200 if result else 204} OK\r\n\r\n{result or ''}".encode())

        do_POST = do_GET  # noqa: N815

    Handler.timeout = 1
    server_class(("", port), Handler).serve_forever()


def send(address, method, path, timeout=1):
    with closing(HTTPConnection(address, timeout=timeout)) as connection:
        connection.request(method, path)
        return int(connection.getresponse().read() or 0)


def store(name, verb="", number="0"):
    """Return the value from before the request. `claim` sets it only if it is 0."""
    old = VALUES.get(name, 0)
    if name == "due":
        return next((int(key[8:]) for key, value in VALUES.items() if key.startswith("receipt-") and value == 1), 0)
    VALUES[name] = {"": old, "set": int(number), "add": old + int(number), "claim": old or int(number)}[verb]
    return old


def read(name):
    return send("store:7000", "GET", f"/{name}")


def change(name, verb, number):
    while True:
        with suppress(OSError):
            return send("store:7000", "POST", f"/{name}/{verb}/{number}")
        time.sleep(0.1)


def sell(seat, number):
    if "rename" in sys.argv:
        change(f"name-{seat}", "set", 0)  # rename
        change(f"name-{seat}", "set", number)
        return 3
    if "slow" in sys.argv:
        time.sleep(float(sys.argv[-1]))
    if "race" in sys.argv:
        owner = read(f"seat-{seat}")  # race
        change(f"seat-{seat}", "claim", number)
    else:
        owner = change(f"seat-{seat}", "claim", number)
    if owner not in {0, int(number)}:
        if "waitlist" in sys.argv:
            place = read(f"waitlist-{seat}") + 1  # waitlist
            change(f"waitlist-{seat}", "set", place)
            return -place
        return 0
    change(f"charge-{number}", "add" if "retry" in sys.argv else "claim", 1)  # retry
    if "slow" in sys.argv:  # it has no work after the response
        return 2
    change(f"receipt-{number}", "claim", 1)
    return 1


def send_receipts():
    while True:
        time.sleep(0.4)
        with suppress(OSError):
            if "slow" in sys.argv:
                change("heartbeat", "set", 1)
            if number := read("due"):
                if "kill" in sys.argv:
                    change(f"receipt-{number}", "set", 2)  # kill
                print("receipt", number)
                change(f"receipt-{number}", "set", 2)


def count(amount):
    """Add to a total in SQLite, and return it. The bug commits a wrong total first."""
    with closing(sqlite3.connect("total.db")) as database:
        database.execute("PRAGMA synchronous=OFF")
        database.execute("CREATE TABLE IF NOT EXISTS amounts (amount)")
        with database:
            database.execute("DELETE FROM amounts WHERE amount IS NULL RETURNING amount").fetchall()
        parts = [1000, int(amount) - 1000] if "split" in sys.argv else [int(amount)]
        for part in parts if int(amount) else ():
            with database:
                database.execute("INSERT INTO amounts VALUES (?)", [part])
        return database.execute("SELECT sum(amount) FROM amounts").fetchone()[0]


def is_sold_fairly(run):
    sold = [call.key for call in run.calls if call.result == 1]
    assert len(sold) == len(set(sold)), "a seat was sold twice"
    places = [(call.key, call.result) for call in run.calls if call.ok and call.result < 0]
    assert len(places) == len(set(places)), "a place on the waitlist was given twice"
    for call in run.calls:
        assert call.result != 3 or read(f"name-{call.key}"), "a seat has lost its name"
        assert read(f"charge-{call.argument}") <= 1, f"ticket {call.argument} was charged twice"


def has_all_receipts(run):
    for call in run.calls:
        if call.result == 1:
            assert run.printed(f"receipt {call.argument}"), f"ticket {call.argument} has no receipt"


def ask(call, *, timeout=1):
    return send("office:8000", "POST", f"/{call.key}/{call.argument}", timeout)


def ask_patiently(call):
    return ask(call, timeout=9)


def reserve(call):
    return ask(call._replace(argument=-call.argument))


def ask_counter(call):
    total = send("office:8000", "POST", f"/{call.argument or 0}")
    return None if call.action == "add" else total


def describe(bug, client=ask, **options):
    return Service.from_command(
        {"store": "python tickets.py store", "office": f"python tickets.py {bug}"},
        client,
        addresses={"store:7000": "store", "office:8000": "office"},
        targets="office",
        infrastructure="store",
        time_scale=0.5,
        always=is_sold_fairly,
        eventually=has_all_receipts,
        settings={"recovery_bound_ns": 5 * 10**9},
        **options,
    )


def describe_counter(bug):
    options = {"addresses": {"office:8000": "n1"}, "nodes": 1, "faults": "crash", "time_scale": 0.5}
    return Service.from_command(f"python tickets.py counter {bug}", ask_counter, model="counter", **options)


RACE = describe("race")
RETRY = describe("retry")
KILL = describe("kill")
RENAME = describe("rename", faults="crash")
WAITLIST = describe("waitlist")
SLOW = describe("slow 0.9", ask_patiently, faults="pause")
TOO_SLOW = describe("slow 1.5", ask_patiently, faults="pause")
CORRECT = describe("")
SHARING = describe("", shared=reserve, actions="buy,order")
SPLIT_COUNTER = describe_counter("split")

if __name__ == "__main__":
    if "store" in sys.argv:
        serve(HTTPServer, 7000, store)
    if "counter" in sys.argv:
        serve(HTTPServer, 8000, count)
    Thread(target=send_receipts).start()
    serve(ThreadingHTTPServer, 8000, sell)
