"""Interpretation of the histories of replicated objects, for the convergence checkers.

See docs/reference/check-consistency.md.
"""

from __future__ import annotations

from typing import Any, Final

from ...histories.event import MISSING
from ...histories.values import Map
from ...specs.model import Model
from ...specs.objects.counter import Counter
from .counters import parse_counter_action
from .decisions import Decision, ignored, interpreted
from .names import plain_name
from .view import NOTHING, OperationView

READ_NAMES: Final = frozenset(
    "read get r load fetch value values list text items entries elements members content contents state snapshot "  # noqa: SIM905
    "dump view render json str string all get-all read-all get-text get-state get-list get-map to-list to-array "
    "to-string to-str to-json to-py to-dict to-vec get-deep read-list read-text read-map hgetall smembers".split()
)
"""The names of the actions that return a whole object, or the value of one key."""

DELETE_NAMES: Final = frozenset(
    {"delete", "del", "remove", "rm", "erase", "discard", "unset", "hdel", "srem", "delitem"}
)

_ADD_NAMES: Final = frozenset({"add", "sadd"})

_SYNC_NAMES: Final = frozenset(
    "sync synchronize sync-all full-sync merge gossip replicate anti-entropy pull import export apply-update deliver".split()  # noqa: SIM905
)


def actions_named(view: OperationView, names: frozenset[str]) -> list[str]:
    """Return the actions whose plain name is among `names`."""
    return [
        action for action in sorted(view.actions) if not names.isdisjoint((plain_name(action), _without_kind(action)))
    ]


def _without_kind(action: str) -> str:
    """Return `set` for `map_set`."""
    kind, _, rest = plain_name(action).partition("-")
    return rest if kind in {"map", "list", "text", "doc", "set", "counter"} else ""


def rename(view: OperationView, actions: list[str], name: str) -> None:
    """Give `actions` a standard name."""
    for action in (each for each in actions if each != name):
        remedy = f"to override, pass --actions {action}=ACTION"
        decision = Decision("action", action, "interpreted", f"treated as {name}", remedy)
        view.apply(decision, view.has_action(action), action=name)


def _set_aside_syncs(view: OperationView) -> None:
    """Remove the operations that exchange state between replicas. One with a key may be an update, and stays."""
    for action in actions_named(view, _SYNC_NAMES):
        rows = view.has_action(action)
        if not rows.all() and not view.has_value(view.key[rows]).any():
            reason = "treated as an exchange between replicas, which is no update"
            view.apply(Decision("action", action, "ignored", reason), rows, action=MISSING)


def prepare_for_convergence(view: OperationView, model: Model[Any] | None) -> OperationView:
    """Bring counters and sets into the form that the convergence checkers take, and return the view."""
    _set_aside_syncs(view)
    if model is None or isinstance(model, Counter):
        _rename_counter_actions(view)
    _interpret_set(view)
    return view


def _rename_counter_actions(view: OperationView) -> None:
    meanings = {action: parse_counter_action(plain_name(action)) for action in sorted(view.actions)}
    signs = {action: meaning.sign for action, meaning in meanings.items() if meaning is not None}
    reads, increments, decrements = ([each for each in signs if signs[each] == sign] for sign in (0, 1, -1))
    results = view.results(*reads)
    is_named = any(plain_name(each) != "add" for each in (*increments, *decrements))
    is_whole = view.has_keys and results == {Map} and not view.has_value(view.key[view.has_action(*reads)]).any()
    is_counter = is_whole or ((int in results or is_named) and results <= NOTHING | {int, str})
    if len(signs) < len(meanings) or not (increments or decrements) or not is_counter:
        return
    sums = view.has_action(*increments, *decrements) & view.has_type(view.result, int) & (view.result != view.argument)
    view.apply(ignored("result", "it is the sum at one replica, before convergence"), sums, result=MISSING)
    amounts = view.distinct_arguments(*decrements)
    is_signed = bool(amounts) and all(type(each) is int and each < 0 for each in amounts)  # dec(-3) subtracts 3
    rename(view, reads, "read")
    rename(view, [each for each in increments if each != "add" or is_whole], "increment")
    rename(view, decrements, "increment" if is_signed else "decrement")


def _interpret_set(view: OperationView) -> None:
    """Give the actions of a set their names, and take the elements from the keys if only the updates have any."""
    adds, removes, reads = (actions_named(view, each) for each in (_ADD_NAMES, DELETE_NAMES, READ_NAMES))
    if not adds or view.actions != {*adds, *removes, *reads} or tuple not in view.results(*reads):
        return
    rows = view.has_action(*adds, *removes)
    is_bare = ~view.has_value(view.argument) | (view.argument == view.key)
    if (view.has_value(view.key) == rows).all() and is_bare[rows].all():
        view.apply(interpreted("key", "treated as the element"), rows, key=MISSING, argument=view.key)
    if view.arguments(*removes).isdisjoint(NOTHING):
        for actions, name in ((adds, "add"), (removes, "remove"), (reads, "read")):
            rename(view, actions, name)
