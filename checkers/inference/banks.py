"""Transfers and balances, as banks write them down."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from ...histories.columns import ABSENT
from ...histories.values import Map, Value, to_json
from .grammar import field, inside
from .revision import Codes, Mask, Revision

ACTIONS: Final = frozenset({"read", "transfer"})

MESSAGE_MAX: Final = 4
"""No message that holds balances has more fields; one with more holds them itself."""

_FROM: Final = ("from", "source", "src", "debit", "sender")
_TO: Final = ("to", "target", "destination", "dest", "dst", "credit", "receiver")
_AMOUNT: Final = ("amount", "value", "sum", "delta")
_ACCOUNT: Final = ("account", "id", "name")
_BALANCE: Final = ("balance", "amount", "value")


def of_banks(revision: Revision) -> Iterator[str]:
    """Give every transfer as `{"from": 0, "to": 1, "amount": 5}`, and what is read as balances by account."""
    transfers, reads = revision.does("transfer"), revision.does("read") & revision.is_ok
    asked = _replaced(revision, transfers, revision.argument, _transfer)
    shown = _replaced(revision, reads, revision.result, _balances)
    if (changed := transfers & (asked != revision.argument)).any():
        yield f"who pays whom is taken from {revision.example(changed)}"
    if (changed := reads & (shown != revision.result)).any():
        yield f"balances are taken from {revision.example(changed)}"
    revision.argument, revision.result = asked, shown


def _replaced(revision: Revision, rows: Mask, codes: Codes, meaning: Callable[[Value], Value]) -> Codes:
    told = revision.different(codes[rows & (codes != ABSENT)])
    meant = {code: other for code, each in told if (other := meaning(each)) is not each}
    return revision.replaced(codes, rows, codes, meant) if meant else codes


def _transfer(told: Value) -> Value:
    match told:
        case Map() if not told.keys() >= {"from", "to", "amount"}:
            fields = inside(told)
            found = {"from": field(fields, _FROM), "to": field(fields, _TO), "amount": field(fields, _AMOUNT)}
            known = {name: value for name, value in found.items() if isinstance(value, int | str)}
            return Map(known) if len(known) == len(found) == len(fields) else told
        case (str() | int() as source, str() | int() as target, int(amount)):
            return Map({"from": source, "to": target, "amount": amount})
    return told


def _balances(told: Value) -> Value:
    """`{"balances": {"a": 5}}`, `[5]` for the accounts 0, 1, 2, and `[{"id": "a", "balance": 5}]` are balances, too."""
    match told:
        case Map() if len(told) <= MESSAGE_MAX and len(fields := inside(told)) == 1:
            (inner,) = fields.values()
            return _balances(inner) if isinstance(inner, tuple | Map) else told
        case (int(), *_) if all(type(each) is int for each in told):
            return Map({str(account): balance for account, balance in enumerate(told)})
        case (Map(), *_):
            rows = [inside(each) for each in told if isinstance(each, Map)]
            pairs = [(field(row, _ACCOUNT), field(row, _BALANCE)) for row in rows]
            found = {_name(account): balance for account, balance in pairs if type(balance) is int}
            return Map(found) if len(found) == len(told) else told
    return told


def _name(account: object) -> str:
    return account if isinstance(account, str) else to_json(account)
