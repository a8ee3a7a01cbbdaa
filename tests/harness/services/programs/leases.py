"""A desk around a store whose keys expire by the wall clock. `python leases.py VERSION` runs it, or the `store`."""

# ruff: noqa: T201

import sys
import time
from contextlib import suppress
from http.server import HTTPServer, ThreadingHTTPServer

from tickets import send, serve

from upheld import Service

LIFETIME_S = 30
VALUES = {}


def store(verb, name, number="0"):
    """Return the value from before the request. `claim` and `raise` may keep it, and `claim` and `cache` expire."""
    old, expiry = VALUES.get(name, (0, None))
    if expiry and expiry < time.time():
        old = 0
    if verb == "cache" or (verb == "claim" and not old):
        VALUES[name] = int(number), time.time() + LIFETIME_S
    elif verb in {"set", "add", "raise"}:
        VALUES[name] = {"set": int(number), "add": old + int(number), "raise": max(old, int(number))}[verb], None
    return old


def read(name):
    return send("store:7000", "GET", f"/read/{name}")


def change(verb, name, number):
    return send("store:7000", "POST", f"/{verb}/{name}/{number}")


def take_ticket(key, number):
    if change("claim", f"lock-{key}", number):
        if "repeats" in sys.argv:  # only a call that meets another gets here
            with suppress(OSError):
                change("add", f"waits-{number}", 1)  # waiter
                return 0
        change("add", f"waits-{number}", 1)
        return 0
    ticket = read(f"last-{key}") + 1  # stall
    is_outdated = change("raise", f"last-{key}", ticket) >= ticket
    change("set", f"lock-{key}", 0)
    return 0 if is_outdated and "unfenced" not in sys.argv else ticket


def take_half_fenced(key, number):
    """Only the write checks the fencing token, so a stalled holder may write between its successor's read and write."""
    if change("claim", f"lock-{key}", number):
        return 0
    token = change("add", f"tokens-{key}", 1) + 1
    ticket = read(f"last-{key}") % 1000 + 1
    is_outdated = change("raise", f"last-{key}", token * 1000 + ticket) // 1000 > token
    change("set", f"lock-{key}", 0)
    return 0 if is_outdated else ticket


def pay(key, number):
    """Return 1 unless the idempotency key is in use."""
    if change("claim", f"paid-{key}", number):
        return 0
    change("add", f"charges-{key}", 1)
    return 1


def hold(key, number, sent_s):
    """Return 1 if the lease was free. A request's signature is valid for as long as a lease."""
    assert abs(time.time() - int(sent_s)) < LIFETIME_S, "the client's clock is wrong"
    if change("claim", f"lock-{key}", number):
        return 0
    print("takes", key)
    change("add", f"uses-{key}", 1)
    print("releases", key)
    change("set", f"lock-{key}", 0)
    return 1


def keep(key, number):
    return change("cache", f"value-{key}", number) if int(number) else read(f"value-{key}")


def sell(action, key, number):
    return pay(key, number) if action == "pay" else take_ticket(key, number)


def ask(call):
    return send("desk:8000", "POST", f"/{call.key}/{call.argument or 0}")


def ask_by_action(call):
    return send("desk:8000", "POST", f"/{call.action}/{call.key}/{call.argument}")


def ask_signed(call):
    return send("desk:8000", "POST", f"/{call.key}/{call.argument}/{int(time.time())}")


def ask_cache(call):
    result = ask(call)
    return result or None if call.action == "get" else None


def results_differ(run):
    tickets = [(call.action, call.key, call.result) for call in run.calls if call.result]
    assert len(tickets) == len(set(tickets)), "a result was given twice"
    for call in run.calls:
        assert read(f"waits-{call.argument}") <= 1, "a wait was counted twice"


def leases_do_not_overlap(run):
    """A lease is taken again only after a release has been sent, or after it has expired."""
    taken = {}
    for line in run.printed(r"(?:takes|releases) \S+"):
        verb, key = line.text.split()
        began_s = taken.pop(key, None)
        if verb == "takes":
            assert began_s is None or line.time - began_s > LIFETIME_S - 5, "a lease had two holders"
            taken[key] = line.time


def describe(version, client=ask, always=results_differ, faults="pause", **options):
    return Service.from_command(
        {"store": "python leases.py store", "desk": f"python leases.py {version}"},
        client,
        addresses={"store:7000": "store", "desk:8000": "desk"},
        targets="desk",
        infrastructure="store",
        time_scale=0.5,
        always=always,
        faults=faults,
        **options,
    )


UNFENCED = describe("unfenced")
FENCED = describe("fenced")
HALF_FENCED = describe("half")
REPEATS = describe("repeats", faults="delay,reset")
IDEMPOTENT = describe("pay")
UNFENCED_AND_IDEMPOTENT = describe("sell unfenced", ask_by_action, actions="ticket,pay")
SIGNED = describe("hold", ask_signed, always=leases_do_not_overlap)
CACHE = describe("keep", ask_cache, always=bool, model="kv", actions="get,put")

if __name__ == "__main__":
    if "store" in sys.argv:
        serve(HTTPServer, 7000, store)
    handlers = {"pay": pay, "hold": hold, "keep": keep, "sell": sell, "half": take_half_fenced}
    serve(ThreadingHTTPServer, 8000, handlers.get(sys.argv[1], take_ticket))
