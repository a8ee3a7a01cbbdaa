"""The program that serves `Locate` from a Python function or adapter, in the protocol of `docs/languages.md`.

Its arguments are the source of the implementation, or those of its mutants.
"""

from __future__ import annotations

import json
import os
import random
import sys
from collections.abc import Callable, Sequence
from typing import Any

from ....impl.conformance.partitioning import changed_node
from ....usercode.blame import format_exception, user_location
from ....usercode.loading import load_object


class Ring:
    """An adapter that follows the nodes of consecutive requests, by `add` or `remove` where one call is enough."""

    def __init__(self, adapter: Callable[[], Any]) -> None:
        self._adapter = adapter
        self._ring: Any = None
        self._nodes: tuple[str, ...] = ()

    def __call__(self, key: str, nodes: tuple[str, ...]) -> Any:
        """Return the owner of a key."""
        if nodes != self._nodes:
            self._change(nodes)
        return self._ring.locate(key)

    def _change(self, nodes: tuple[str, ...]) -> None:
        changed = changed_node(self._nodes, nodes) if self._nodes else None
        if changed is None:
            self._ring = self._adapter()
            for node in nodes:
                self._ring.add(node)
        elif changed in nodes:
            self._ring.add(changed)
        else:
            self._ring.remove(changed)
        self._nodes = nodes


def _locate(place: Callable[[str, tuple[str, ...]], Any], request: dict[str, Any]) -> dict[str, Any]:
    nodes = tuple(request["nodes"])
    owners = [place(key, nodes) for key in request["keys"]]
    shown = [owner if isinstance(owner, str) else f"the {type(owner).__name__} {owner!r:.40}" for owner in owners]
    return {"type": "result", "in_reply_to": request["msg_id"], "value": shown}


def serve(sources: Sequence[str]) -> None:
    """Answer events until the input ends. Whatever the implementation prints goes to standard error."""
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    random.seed(os.environ["PYTHONHASHSEED"])
    targets = tuple(each if callable(each) else each.nodes for each in map(load_object, sources))
    target = type("Mutants", targets, {}) if len(targets) > 1 else targets[0]
    place = target
    for line in sys.stdin.buffer:
        event, answer = json.loads(line), dict[str, Any]()
        try:
            match event["event"]:
                case "hello":
                    answer["ok"] = {"protocol": 1, "timeout_s": 60}
                case "start":
                    random.seed(event["seed"])
                    place = Ring(target) if isinstance(target, type) else target
                case "message":
                    answer["ok"] = [["send", event["from"], _locate(place, event["message"])]]
        except Exception as error:  # noqa: BLE001  # the claim `no_exceptions` reports it
            answer = {"error": format_exception(error), "where": user_location(error)}
        answers.write(json.dumps({"seq": event["seq"], **answer}) + "\n")
        answers.flush()


if __name__ == "__main__":
    serve(sys.argv[1:])
