"""The model of a key-value store with a store-wide revision, such as etcd. Its parts are in `versioned/`.

The store starts empty. A request that changes it raises its revision by one, and all its writes share that revision.
The first revision is inferred from the history; `--initial 1` fixes it.

Each key has a `value`, a `mod_revision` (of its last put), a `create_revision` and a `version` (the number of puts
since its creation). An absent key has a null value, and 0 for the others. Keys are strings or integers, in their usual
order.

| Action | Argument | Result |
|---|---|---|
| `get` | `revision` | `value`, `mod_revision`, `create_revision`, `version` |
| `range` | `end` or `prefix`, `limit`, `revision` | `entries`, each with a `key` and the fields of a `get`; `count`, before the limit |
| `put` | `value`, `lease`, `if` | `succeeded`, `previous` |
| `delete` | `end` or `prefix`, `if` | `succeeded`, `deleted`, `previous` |
| `txn` | `if`, `then`, `else` | `succeeded`; `results`, one for each step of the branch |
| `grant`, `revoke` | `lease` | |
| `compact` | `revision` | |
| `watch` | `end` or `prefix`, `revision`, `stream` | `events`, `progress` |

- Every result may have `revision`, the store's revision after the operation. A result may omit any field, and the
  fields that it has are checked. A conditional `put` or `delete` succeeded unless its result says otherwise.
- A range starts at the operation's key and stops before `end`. With `"prefix":true` it has the keys that begin with the
  key. A `range` with neither goes to the last key.
- `revision` in the argument of a read asks for the contents at that revision.
- `if` is an object or a list of objects, such as `{"key":"x","mod_revision":2}`. All listed fields must be equal. The
  key defaults to that of the operation.
- `then` and `else` are lists of steps, such as `{"f":"put","key":"x","value":1}`. A step is a `get`, `range`, `put` or
  `delete`, and sees the writes of earlier steps.
- Revoking a lease deletes the keys whose last put named it. Leases do not expire by themselves: record a possible
  expiry as a `revoke` with the outcome `info`.
- A refusal is an `ok` result with the `error` `compacted`, `future-revision` or `lease-not-found`.
- An argument that is not an object is the `value` of a `put`, the `lease` of a `grant` or `revoke`, or the `revision`
  of a `compact`. A result of a `get` that is not an object is its `value`.

Each response of a watch is one `watch` operation. Operations with the same `stream` continue one another, and
`revision` is the first revision that the stream asked for. An event needs a `type` (`put` or `delete`), a `key` and a
`revision`. It may have a `value`, a `version`, the flag `created`, and `previous`: the fields of the key before the
event, or null if it was absent. `progress` promises that all events up to that revision have been delivered.

| Guarantee | Anomaly |
|---|---|
| Events match the watched keys and the first revision. | `watch-filter` |
| Events arrive in the order of their revisions. | `watch-order` |
| No event arrives twice. | `watch-duplicate` |
| The events of one revision arrive in one response. | `watch-split-revision` |
| Progress never falls, and no event at or below it follows. | `watch-progress` |
| No event is missing, from the first revision up to the last event or progress. | `watch-missing-event` |
| Events agree with the writes, and none arrives before its write is invoked. | `watch-wrong-event`, or the anomaly of a wrong read |

A stream may lag, and may end at any point, so a missing last event is no violation. A stream without a `revision`
starts at its first event or after its first progress. The `revision` of a response may be ahead of its events, and
promises nothing about completeness.

`versioned-kv` does not model keys that existed before the history began. With `--initial unknown`, a result that such
keys may explain makes the verdict undecided.

Results with revisions fix the order of the operations, so the check takes about linear time. Each revision that no
completed write returned must come from an indeterminate one, and watch events and later reads usually show which.
Otherwise upheld searches, and the verdict is undecided if it reaches `--steps`; a watch of all keys avoids this. An
upheld order is replayed through the model before it is reported.

`upheld generate --model versioned-kv FILE` writes an example with all actions.
"""

# ruff: noqa: PLC0415  # every command imports the registry of models, but few need these parts

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any, ClassVar, Final

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value, freeze, normalize_numbers, to_json
from ..anomaly_scripts import AnomalyScript, stale_read
from ..model import Call
from .base import BuiltinModel, CallMix, with_number

if TYPE_CHECKING:
    from .versioned.state import Store

FIRST_REVISION: Final = 1
"""The revision of an empty store, as in etcd."""


def _random_call(bits: int, key: Value, number: int, state: Any) -> Call:
    from .versioned.calls import random_call

    return random_call(bits, key, number, state)


class VersionedKeyValue(BuiltinModel):
    """A key-value store with revisions, transactions, ranges, leases and watches.

    The whole store is one object. A request that changes it raises its revision by one. Arguments and results are
    objects, and a result may omit any field; see the module's docstring.

    Args:
        initial: The revision of the empty store. Default: from the history's header, or 1.
    """

    name: ClassVar = "versioned-kv"
    actions: ClassVar = frozenset({"compact", "delete", "get", "grant", "put", "range", "revoke", "txn", "watch"})
    acknowledgements: ClassVar[Mapping[str, Value]] = dict.fromkeys(("compact", "delete", "grant", "put", "revoke"))
    takes_raw_history: ClassVar = True
    steps_tell: ClassVar = True
    adds_up: ClassVar = True
    observing_actions: ClassVar = frozenset({"watch"})
    call_mix: ClassVar = CallMix(random_call=_random_call, read="get", change=with_number("put"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"stale-read": stale_read}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        initial = normalize_numbers(initial)
        if not isinstance(initial, Missing | None) and (type(initial) is not int or initial < 0):
            raise MalformedHistory(
                f"the initial value of {self.name} is the revision of the empty store, got {to_json(initial)}",
                hint="Give a non-negative integer, or omit it",
            )
        self.first_revision = initial if isinstance(initial, int) else None

    def with_initial(self, value: Value) -> VersionedKeyValue:
        """Return a store that starts at the revision `value`, or `self` if it already has a first revision."""
        return VersionedKeyValue(value) if self.first_revision is None else self

    def initial(self) -> Store:
        """Return the empty store."""
        from .versioned.state import empty_store

        return empty_store(FIRST_REVISION if self.first_revision is None else self.first_revision)

    def shard(self, call: Call) -> Value:  # noqa: ARG002  # all keys share the revision
        """Return None: the store is one object."""
        return None

    def validate(self, call: Call) -> None:
        """Raise `MalformedHistory` if the argument is not a valid request."""
        _parts()[0].parse_request(call)

    def step(self, state: Store, call: Call) -> Iterator[tuple[Store, Value]]:
        """Yield the next state and the complete response."""
        requests, execution, _ = _parts()
        after, response = execution.execute(state, requests.parse_request(call))
        yield after, freeze(response)

    def accepts(self, state: Store, call: Call, result: Value | Missing) -> Iterator[Store]:
        """Yield the next state if each field of `result` agrees with the response."""
        requests, execution, results = _parts()
        request = requests.parse_request(call)
        if isinstance(result, Missing):
            yield state if call.action == "watch" else execution.execute(state, request)[0]
            return
        after = execution.verify(state, request, results.result_fields(call.action, result))
        if not isinstance(after, results.Difference):
            yield after

    def is_pure(self, call: Call, result: Value) -> bool:
        """Return whether the operation is a read or returned an error."""
        if call.action == "watch":
            return not (isinstance(call.argument, Map) and "stream" in call.argument)
        return call.action in {"get", "range"} or (isinstance(result, Map) and result.get("error") is not None)

    def explain(self, state: Store, call: Call) -> str:  # noqa: ARG002  # the revision matters to every call
        """Describe the store's revision."""
        return f"the store is at revision {state.latest.revision}"

    starting, examine = with_initial, validate  # the former public names


@lru_cache(maxsize=1)
def _parts() -> tuple[Any, Any, Any]:
    from .versioned import execution, requests, results

    return requests, execution, results
