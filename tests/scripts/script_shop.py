"""A shop that ships each paid order after a delay. The setting `bug` breaks it."""

import json
import socket
import threading
import time
from dataclasses import replace
from pathlib import Path

from upheld import Service

PORT = 7000


def read(name):
    return [int(each) for each in Path(name).read_text().split()] if Path(name).exists() else []


def append(name, order):
    with Path(name).open("a") as file:
        print(order, file=file)


def start(machine):
    def ship(order):
        time.sleep(machine.settings.get("delay", 0.2))
        append("shipped", order)
        print(f"shipped {order}")  # noqa: T201  # a property reads it

    bug = machine.settings.get("bug")
    for order in read("paid"):
        if bug == "repeats" or (bug != "forgets" and order not in read("shipped")):
            threading.Thread(target=ship, args=[order]).start()
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("", PORT))
    while True:
        data, sender = server.recvfrom(100)
        if order := json.loads(data):
            append("paid", order)
            threading.Thread(target=ship, args=[order]).start()
        server.sendto(json.dumps(read("shipped")).encode(), sender)


def exchange(order):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(order).encode(), ("n1", PORT))
        return json.loads(client.recv(1000))


def pay(_, call):
    exchange(call.argument)


def orders_are_shipped(run):
    for call in run.calls:
        assert not call.ok or run.printed(f"shipped {call.argument}"), f"order {call.argument} was never shipped"


def orders_are_shipped_once(run):
    shipped = exchange(None)
    for call in run.calls:
        assert shipped.count(call.argument) <= 1, f"order {call.argument} was shipped twice"


def refunds_are_paid(run):
    for call in run.calls:
        if call.action == "refund":
            assert call.ok


def nothing_is_refunded(run):
    assert not run.printed("refunded")


SHOP = Service(
    start, pay, actions="pay", nodes=1, time_scale=0.5, eventually=orders_are_shipped, always=orders_are_shipped_once
)
FORGETS = replace(SHOP, settings={"bug": "forgets"})
REPEATS = replace(SHOP, settings={"bug": "repeats"})
LATE = replace(SHOP, settings={"delay": 60})
TOO_LATE = replace(SHOP, settings={"delay": 60, "recovery_bound_ns": 5 * 10**9})
UNREACHED = replace(SHOP, always=refunds_are_paid)
UNMATCHED = replace(SHOP, always=nothing_is_refunded)
