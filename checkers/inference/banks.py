"""Normalization of the transfers and balances in bank histories."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from ...histories.columnar.columns import ABSENT
from ...histories.values import Map, Value, to_json
from .grammar import field, payload
from .revision import Codes, Mask, Revision

ACTIONS: Final = frozenset({"read", "transfer"})

WRAPPER_FIELDS_MAX: Final = 4
"""The most fields of a message that wraps balances. A larger object is the balances themselves."""

_FROM: Final = ("from", "source", "src", "debit", "sender")
_TO: Final = ("to", "target", "destination", "dest", "dst", "credit", "receiver")
_AMOUNT: Final = ("amount", "value", "sum", "delta")
_ACCOUNT: Final = ("account", "id", "name")
_BALANCE: Final = ("balance", "amount", "value")


def normalize_bank(revision: Revision) -> Iterator[str]:
    """Normalize transfers to `{"from": 0, "to": 1, "amount": 5}`, and reads to balances by account."""
    transfers, reads = revision.has_action("transfer"), revision.has_action("read") & revision.is_ok
    arguments = _normalize_column(revision, transfers, revision.argument, _normalize_transfer)
    results = _normalize_column(revision, reads, revision.result, _normalize_balances)
    if (changed := transfers & (arguments != revision.argument)).any():
        yield f"transfers are interpreted as in {revision.example(changed)}"
    if (changed := reads & (results != revision.result)).any():
        yield f"balances are interpreted as in {revision.example(changed)}"
    revision.argument, revision.result = arguments, results


def _normalize_column(revision: Revision, rows: Mask, codes: Codes, normalize: Callable[[Value], Value]) -> Codes:
    recorded = revision.distinct(codes[rows & (codes != ABSENT)])
    normalized = {code: result for code, each in recorded if (result := normalize(each)) is not each}
    return revision.substitute(codes, rows, codes, normalized) if normalized else codes


def _normalize_transfer(recorded: Value) -> Value:
    match recorded:
        case Map() if not recorded.keys() >= {"from", "to", "amount"}:
            fields = payload(recorded)
            candidates = {"from": field(fields, _FROM), "to": field(fields, _TO), "amount": field(fields, _AMOUNT)}
            valid = {name: value for name, value in candidates.items() if isinstance(value, int | str)}
            return Map(valid) if len(valid) == len(candidates) == len(fields) else recorded
        case (str() | int() as source, str() | int() as target, int(amount)):
            return Map({"from": source, "to": target, "amount": amount})
    return recorded


def _normalize_balances(recorded: Value) -> Value:
    """Normalize `{"balances": {"a": 5}}`, `[5]` (accounts numbered from 0) and `[{"id": "a", "balance": 5}]`."""
    match recorded:
        case Map() if len(recorded) <= WRAPPER_FIELDS_MAX and len(fields := payload(recorded)) == 1:
            (inner,) = fields.values()
            return _normalize_balances(inner) if isinstance(inner, tuple | Map) else recorded
        case (int(), *_) if all(type(each) is int for each in recorded):
            return Map({str(account): balance for account, balance in enumerate(recorded)})
        case (Map(), *_):
            rows = [payload(each) for each in recorded if isinstance(each, Map)]
            pairs = [(field(row, _ACCOUNT), field(row, _BALANCE)) for row in rows]
            balances = {_account_name(account): balance for account, balance in pairs if type(balance) is int}
            return Map(balances) if len(balances) == len(recorded) else recorded
    return recorded


def _account_name(account: object) -> str:
    return account if isinstance(account, str) else to_json(account)
