"""A payment that is retried without an idempotency key. A shop runs on n2, and Redis on n1 stands for its provider.

Start the shop as `python payment.py PORT PROVIDER_ADDRESS VERSION`.
"""

import sys
import time
import uuid
from typing import Any

from common import REDIS, connect, connect_to, request, serve
from redis import RedisError

from upheld import Service

ATTEMPTS = 3


def charge(order: int, idempotency_key: str | None) -> None:
    """Call the provider. It makes one charge for each key, and one for each request without a key."""
    provider.hsetnx("charges", idempotency_key or uuid.uuid4().hex, order)


def pay(order: int) -> None:
    # Bug: if only the reply is lost, a retry without a key charges a second time.
    idempotency_key = None if version == "buggy" else f"order-{order}"
    for _ in range(ATTEMPTS - 1):
        try:
            return charge(order, idempotency_key)
        except RedisError as error:
            print(f"retrying order {order}: {error}")
            time.sleep(0.1)
    return charge(order, idempotency_key)


def ask(call: Any, server: Any) -> None:
    request(server, "pay", call.argument)


def orders_are_charged_once(run: Any) -> None:
    charges = connect_to(run.servers["n1"]).hvals("charges")
    for call in run.calls:
        count = charges.count(str(call.argument))
        allowed = {1} if call.ok else {0, 1}  # a call that failed may still have paid
        assert count in allowed, f"order {call.argument} was charged {count} times"


def describe(version: str) -> Service:
    commands = {"n1": REDIS, "n2": f"python payment.py {{port}} {{n1.address}} {version}"}
    return Service.from_command(commands, ask, targets="n2", infrastructure="n1", always=orders_are_charged_once)


BUGGY = describe("buggy")
CORRECTED = describe("corrected")

if __name__ == "__main__":
    port, provider_address, version = sys.argv[1:]
    provider = connect(provider_address)
    serve(port, pay)
