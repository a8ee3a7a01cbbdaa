"""A program that hosts a Python adapter: `python hosted_crdts.py MODULE:NAME [JSON to add to the answer to hello]`."""

import base64
import itertools
import json
import os
import pickle
import sys
import time
import traceback

from upheld.conformance import CounterAdapter, CrdtAdapter
from upheld.usercode.loading import load_object

METHODS = "create value add remove write put insert delete run_transaction merge apply version export save load"
STORED = (
    "delivery duplicates transports restarts fresh_ids sparse_ids repeats grow_only policy multi_value no_interleaving"
    " index_unit characters"
)
NONCES = itertools.count(os.getpid())
"""They make the bytes of updates and saved data differ between runs, which the suites allow."""


class Counter(CounterAdapter):
    def create(self, replica):
        self.amounts = {}

    def add(self, amount):
        self.amounts[self.replica, len(self.amounts)] = amount

    def value(self):
        return sum(self.amounts.values())

    def merge(self, other):
        self.amounts |= other.amounts


class RaisingCounter(Counter):
    def add(self, amount):
        if amount < 0:
            sys.stderr.write(f"process {os.getpid()} gives up\n")
            self.give_up()
        super().add(amount)

    def give_up(self):
        raise ValueError("negative amount")


class ExitingCounter(RaisingCounter):
    def give_up(self):
        os._exit(7)


class CounterWithoutCreate(Counter):
    def create(self, replica):
        raise ValueError("no library")


class CounterOfText(Counter):
    def value(self):
        return "0"


class CounterWithRandomStart(Counter):
    def value(self):
        return super().value() + self.start

    def create(self, replica):
        super().create(replica)
        self.start = next(NONCES)


def pack(data):
    return None if data is None else base64.b64encode(pickle.dumps((data, next(NONCES)))).decode()


def unpack(text):
    return None if text is None else pickle.loads(base64.b64decode(text))[0]


def describe(adapter):
    defined = [name for name in METHODS.split() if hasattr(adapter, name)]
    methods = [name for name in defined if getattr(adapter, name).__module__ != CrdtAdapter.__module__]
    return {
        "protocol": 1,
        "methods": [*methods, "save", "load"],
        "mutants": [mutant.__name__ for mutant in adapter.mutants],
        **{name: getattr(adapter, name) for name in STORED.split() if hasattr(adapter, name)},
    }


def call(event, adapter, replicas):
    method, arguments = event["method"], event["args"]
    if method == "create":
        mixins = [mutant for mutant in adapter.mutants if mutant.__name__ == event.get("mutant")]
        replicas[event["handle"]] = type("Hosted", (*mixins, adapter), {})()
        replicas[event["handle"]].replica = arguments[0]
    elif method == "merge":
        arguments = [replicas.pop(arguments[0])]
    elif method in {"apply", "export", "load"}:
        arguments = [unpack(arguments[0])]
    result = getattr(replicas[event["handle"]], method)(*arguments)
    return result if method == "value" else pack(result)


def serve(source, changes="{}"):
    time.time_ns = lambda: event["wall_ns"]
    adapter, replicas = load_object(source), {}
    for line in sys.stdin:
        event = json.loads(line)
        try:
            is_hello = event["event"] == "hello"
            answer = {"ok": describe(adapter) | json.loads(changes) if is_hello else call(event, adapter, replicas)}
        except ValueError as error:
            traceback.print_exc()
            answer = {"error": str(error), "where": "library.py:1"}
        sys.stdout.write(json.dumps({"seq": event["seq"], **answer}, default=list) + "\n")
        sys.stdout.flush()


if __name__ == "__main__":
    serve(*sys.argv[1:])
