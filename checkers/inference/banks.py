"""Normalization of the transfers and balances in bank histories."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ...histories.event import Kind, Missing
from ...histories.values import Map, Value, to_json
from ...platforms import shell
from ...specs.objects.bank import Bank as BankModel
from .decisions import interpreted
from .fields import Field, account_for_fields, leaves, other_fields
from .grammar import KEY, RESULT_FIELDS, field, payload
from .results import interpret_success
from .view import OperationView
from .workloads import KnownWorkload, LossCheck, StrongerReading
lazy from ..invariants import Bank
lazy from .lost_updates import find_lost_transfer

WRAPPER_FIELDS_MAX: Final = 4
"""The most fields of a message that wraps balances. A larger object is the balances themselves."""

QUOTED_ACCOUNTS_MAX: Final = 10
"""The most accounts whose initial balances a note spells out."""

_TRANSFER_FORM: Final = 'to override, record it as {"from":"a","to":"b","amount":5}'

_FROM: Final = ("from", "source", "src", "debit", "sender")
_TO: Final = ("to", "target", "destination", "dest", "dst", "credit", "receiver")
_AMOUNT: Final = ("amount", "value", "sum", "delta")
_ACCOUNT: Final = ("account", "id", "name")
_BALANCE: Final = ("balance", "amount", "value")


def interpret_bank(view: OperationView) -> None:
    """Turn transfers into `{"from": 0, "to": 1, "amount": 5}`, and the results of reads into balances by account."""
    transfers, reads = view.has_action("transfer"), view.has_action("read") & view.is_ok
    recorded = view.distinct(view.argument[transfers])
    if new := {
        code: transfer for code, each in recorded.items() if (transfer := _normalize_transfer(each)) is not each
    }:
        decision = interpreted("argument", "treated as a source, a target and an amount", _TRANSFER_FORM)
        view.apply(decision, transfers & view.among(view.argument, new), argument=view.translate(view.argument, new))
    account_for_fields(view, transfers, "request", _fields_beside_transfer)
    recorded = view.distinct(view.result[reads])
    if new := {
        code: balances for code, each in recorded.items() if (balances := _normalize_balances(each)) is not each
    }:
        rows = reads & view.among(view.result, new)
        decision = interpreted("result", "treated as balances", 'to override, record them as {"a":10,"b":5}')
        view.apply(decision, rows, result=view.translate(view.result, new))
        account_for_fields(view, rows, "response", _fields_beside_balances)
    interpret_success(view, "transfer")


def reads_balances(view: OperationView) -> bool:
    """Return whether each read returns several numbers by name, and neither a key nor a value among them."""
    return not view.has_keys and all(
        isinstance(each, Map)
        and len(fields := payload(each)) > 1
        and fields.keys().isdisjoint((*KEY, *RESULT_FIELDS))
        and all(type(balance) is int or balance is None for balance in each.values())
        for each in view.distinct_results("read")
    )


def bank_workload(view: OperationView) -> KnownWorkload:
    """Return the checks of a bank. Transfers can be checked only if the initial balances are known."""
    reason = "the history has transfers" if "transfer" in view.actions else "reads return balances"
    note = f"treated as a bank: {reason}"
    if isinstance(view.header.initial, Map):
        return KnownWorkload("bank", note, model=BankModel(), checker=Bank())
    note += ". The initial balances are unknown, so only totals are compared; pass --initial to check each transfer"
    reads, pairing = view.has_action("read") & view.is_ok, view.pairing
    first_transfer = pairing.began[view.has_action("transfer") & ~view.has_outcome(Kind.FAIL)].min(initial=2**62)
    option, stronger = "--initial", None
    match view.values_at(view.result, reads & (pairing.ended < first_transfer))[:1]:
        case [Map() as first] if first and all(type(each) is int for each in first.values()):
            option = f"--initial {shell.quote(to_json(first))}" if len(first) <= QUOTED_ACCOUNTS_MAX else "--initial"
            stronger = StrongerReading(
                "a linearizable bank that starts as the first read shows", BankModel(first), option, "bank"
            )
    losses = LossCheck(find_lost_transfer, "bank", option)
    return KnownWorkload("bank", note, checker=Bank(), stronger=stronger, losses=losses)


def named_bank_workload(view: OperationView, model: BankModel) -> KnownWorkload:
    """Return the check of a bank that the user has named. Without its initial balances, it is Jepsen's checker."""
    has_balances = model.initial() or not isinstance(view.header.initial, Missing)
    if has_balances:
        return KnownWorkload("bank", model=model)
    return bank_workload(view)._replace(stronger=None, losses=None)


def _fields_beside_transfer(recorded: Value, _transfer: Value) -> Iterator[Field]:
    return other_fields(recorded, _FROM, _TO, _AMOUNT)


def _fields_beside_balances(recorded: Value, balances: Value) -> Iterator[Field]:
    if isinstance(recorded, Map) and recorded != balances:
        (inner,) = payload(recorded).values()
        yield from leaves(recorded, lambda _, value: value is inner)
        yield from _fields_beside_balances(inner, balances)
    for row in recorded if isinstance(recorded, tuple) else ():
        yield from other_fields(row, _ACCOUNT, _BALANCE)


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
