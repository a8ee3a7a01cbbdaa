"""Turns the arguments of `SimulatedCluster.inject` into a fault of a plan."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from inspect import getmodule
from itertools import chain
from types import FunctionType, ModuleType
from typing import Any, NamedTuple, get_args

import msgspec

from ...harness.commands.node_names import resolve_alias
from ...harness.faults import ALL_FAULTS, FAULTS, ONLY_FOR_SERVICES
from ...harness.faults.crash_causes import POWER_LOSS
from ...harness.faults.nodes import RESTART
from ...harness.guards import modules_of
from ...harness.plan import Fault
from ...harness.services.plans.faults import SUPPORTED
from ...harness.services.segments import SegmentKind
from ...harness.system import Variant
from ...histories.errors import UsageError, no_such
from ...histories.trace import CRASH_CAUSES
from ...impl.node import Message, Reply, Request
from .arguments import to_ns


class InjectedFault(NamedTuple):
    """A fault that a script has begun, and its index in the plan. Pass it to `heal` to end it alone."""

    number: int
    fault: Fault


def build_fault(
    kind: str, groups: Sequence[tuple[str, ...]], given: Mapping[str, Any], nodes: Sequence[str], variant: Variant
) -> Fault:
    """Return the fault, without its times, or raise `UsageError`.

    Args:
        kind: The kind of fault.
        groups: The affected nodes, or the sides of a partition.
        given: The other fields, as the user wrote them.
        nodes: All nodes of the cluster.
        variant: The implementation under test.
    """
    if variant.is_service and kind == POWER_LOSS:
        raise UsageError(f'a power loss is a crash; write crash("n1", cause="{POWER_LOSS}")')
    if kind == RESTART and not variant.is_service:
        raise UsageError(f"{ONLY_FOR_SERVICES}; use crash() and restart()")
    if not isinstance(kind, str) or kind not in ALL_FAULTS:
        raise no_such("fault", str(kind), ALL_FAULTS if variant.is_service else FAULTS)
    if variant.is_service and variant.fault_kinds and kind not in SUPPORTED:
        variant.fault_kinds(kind)  # it raises an error that names the alternatives
    if kind == "service-partition" and not variant.services:
        raise UsageError(f"the fault {kind} needs a system with `services`; use a partition to separate nodes")
    reads = ALL_FAULTS[kind].reads
    accepted = [name.removesuffix("_ns") for name in reads if name not in {"nodes", "sides", "cause"}]
    if variant.is_service and "cause" in reads:
        accepted.append("cause")
        given = {"cause": "kill", **given}
        if given["cause"] not in CRASH_CAUSES:
            raise no_such("cause", str(given["cause"]), CRASH_CAUSES)
    for name in given:
        if name not in accepted:
            advice = f"it takes {', '.join(accepted)}" if accepted else "it takes only nodes"
            raise UsageError(f"the fault {kind} has no field {name!r}; {advice}")
    fields = {**given, "fault": kind}
    if "amount" in fields:
        fields["amount_ns"] = to_ns(fields.pop("amount"), "amount", may_be_negative=kind.startswith("clock-"))
    for name in ("cut", "messages"):
        if isinstance(fields.get(name), str):
            fields[name] = [fields[name]]
    if kind == "partition":
        fields["sides"] = groups
    elif "nodes" in reads:
        fields["nodes"] = list(dict.fromkeys(chain(*groups))) if groups else nodes
    elif groups:
        raise UsageError(f"the fault {kind} takes no nodes, only {', '.join(accepted)}")
    try:
        fault = msgspec.convert(fields, Fault)
    except msgspec.ValidationError as error:
        raise UsageError(f"the fault {kind} has an invalid field: {str(error).replace('$.', '')}") from None
    fault = msgspec.structs.replace(fault, cut=tuple(_resolve_ends(link, variant) for link in fault.cut))
    if problem := ALL_FAULTS[kind].problem(fault) or _find_missing_field(fault, given):
        raise UsageError(f"the fault {kind} {problem.replace('`amount_ns`', '`amount` in seconds')}")
    if not all(groups):
        raise UsageError(f"the fault {kind} has an empty list of nodes; the nodes are {', '.join(nodes)}")
    if kind == "partition":
        _check_sides(fault, nodes)
        _check_message_kinds(fault.messages, variant)
    return fault


def _resolve_ends(link: str, variant: Variant) -> str:
    """Return a link such as "n1>n2" with the names that the user gave to these nodes."""
    return ">".join(resolve_alias(end, variant.node_names) for end in link.split(">"))


def _find_missing_field(fault: Fault, given: Mapping[str, Any]) -> str:
    """Return the problem of a fault that is valid in a plan, but has no effect with the default of a field."""
    if "rate" in ALL_FAULTS[fault.fault].reads and "rate" not in given:
        return "needs a `rate`, such as rate=1 for always"
    if fault.fault in {"delay", "reordering", RESTART} and not fault.amount_ns:
        return "needs an `amount_ns`"
    return ""


def _check_sides(fault: Fault, nodes: Sequence[str]) -> None:
    named = list(chain(*fault.sides))
    if repeated := [name for name in nodes if named.count(name) > 1]:
        raise UsageError(
            f'{repeated[0]} is on two sides of the partition; for a bridge, name the links, as in cut=["n1>n3", "n3>n1"]'
        )
    has_one_side = not fault.sides or len(fault.sides[0]) == len(nodes)
    if has_one_side and not fault.cut:
        raise UsageError(
            f'a partition needs two sides, as in partition("n1") or partition(["n1", "n2"], ["n3"]); '
            f"the nodes are {', '.join(nodes)}"
        )


def _check_message_kinds(kinds: Sequence[str], variant: Variant) -> None:
    """Raise `UsageError` for a kind that no message class has, unless the kinds are known only at run time."""
    if not kinds or variant.layer:
        return
    if variant.is_service:
        if unknown := set(kinds).difference(get_args(SegmentKind)):
            raise no_such("segment", min(unknown), get_args(SegmentKind))
        return
    modules = modules_of([variant.nodes, variant.client])
    imported = _message_classes(modules)
    if any(hasattr(each, "wrapped_kind") for each in imported):
        return
    listed = {str(each.__struct_config__.tag) for each in imported}
    accepted = set(listed)
    packages = {each.__name__.partition(".")[0] for each in modules} - sys.stdlib_module_names
    if packages != {"upheld"}:  # the user's classes may be in any module
        own = (each for each in _subclasses(Message) if not each.__module__.startswith("upheld."))
        accepted.update(str(each.__struct_config__.tag) for each in own)
    for kind in kinds:
        if kind not in accepted:
            raise UsageError(f"there is no kind of message {kind!r}; the kinds are {', '.join(sorted(listed))}")


def _message_classes(modules: Sequence[ModuleType]) -> set[type[Message]]:
    """Return the message classes that these modules import, directly or through the built-in implementations."""
    classes: set[type[Message]] = set()
    reached = list(modules)
    for module in reached:  # the list grows
        for member in vars(module).values():
            if isinstance(member, type) and issubclass(member, Message):
                classes.add(member)
            elif isinstance(member, type | FunctionType | ModuleType):
                source = getmodule(member)
                if source and source not in reached and source.__name__.startswith("upheld.impl."):
                    reached.append(source)
    return classes - {Message, Request, Reply}


def _subclasses(base: type[Message]) -> Iterator[type[Message]]:
    for subclass in base.__subclasses__():
        yield subclass
        yield from _subclasses(subclass)
