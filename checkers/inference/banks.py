"""Normalization of the transfers and balances in bank histories."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from ...histories.columnar.columns import ABSENT
from ...histories.values import Map, Value, to_json
from .grammar import field, payload
from .revision import Codes, Mask, Revision

ACTIONS: Final = frozenset({"read", "transfer"})

MESSAGE_MAX: Final = 4
"""The most fields of a message that wraps balances. A larger object is the balances themselves."""

_FROM: Final = ("from", "source", "src", "debit", "sender")
_TO: Final = ("to", "target", "destination", "dest", "dst", "credit", "receiver")
_AMOUNT: Final = ("amount", "value", "sum", "delta")
_ACCOUNT: Final = ("account", "id", "name")
_BALANCE: Final = ("balance", "amount", "value")


def normalize_bank(revision: Revision) -> Iterator[str]:
    """Normalize transfers to `{"from": 0, "to": 1, "amount": 5}`, and reads to balances by account."""
    transfers, reads = revision.does("transfer"), revision.does("read") & revision.is_ok
    arguments = _replaced(revision, transfers, revision.argument, _transfer)
    results = _replaced(revision, reads, revision.result, _balances)
    if (changed := transfers & (arguments != revision.argument)).any():
        yield f"transfers are interpreted as in {revision.example(changed)}"
    if (changed := reads & (results != revision.result)).any():
        yield f"balances are interpreted as in {revision.example(changed)}"
    revision.argument, revision.result = arguments, results


def _replaced(revision: Revision, rows: Mask, codes: Codes, meaning: Callable[[Value], Value]) -> Codes:
    recorded = revision.distinct(codes[rows & (codes != ABSENT)])
    normalized = {code: other for code, each in recorded if (other := meaning(each)) is not each}
    return revision.replaced(codes, rows, codes, normalized) if normalized else codes


def _transfer(recorded: Value) -> Value:
    match recorded:
        case Map() if not recorded.keys() >= {"from", "to", "amount"}:
            fields = payload(recorded)
            found = {"from": field(fields, _FROM), "to": field(fields, _TO), "amount": field(fields, _AMOUNT)}
            known = {name: value for name, value in found.items() if isinstance(value, int | str)}
            return Map(known) if len(known) == len(found) == len(fields) else recorded
        case (str() | int() as source, str() | int() as target, int(amount)):
            return Map({"from": source, "to": target, "amount": amount})
    return recorded


def _balances(recorded: Value) -> Value:
    """Normalize `{"balances": {"a": 5}}`, `[5]` (accounts numbered from 0) and `[{"id": "a", "balance": 5}]`."""
    match recorded:
        case Map() if len(recorded) <= MESSAGE_MAX and len(fields := payload(recorded)) == 1:
            (inner,) = fields.values()
            return _balances(inner) if isinstance(inner, tuple | Map) else recorded
        case (int(), *_) if all(type(each) is int for each in recorded):
            return Map({str(account): balance for account, balance in enumerate(recorded)})
        case (Map(), *_):
            rows = [payload(each) for each in recorded if isinstance(each, Map)]
            pairs = [(field(row, _ACCOUNT), field(row, _BALANCE)) for row in rows]
            found = {_name(account): balance for account, balance in pairs if type(balance) is int}
            return Map(found) if len(found) == len(recorded) else recorded
    return recorded


def _name(account: object) -> str:
    return account if isinstance(account, str) else to_json(account)
