"""Turns what the user names as the specification into a source of behaviors."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, TypeAlias

from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...specs.protocols import Specification, rules_of
from ...specs.protocols.registry import PROTOCOL_MODULES, specification
from ...usercode.loading import is_module, load_object, split_source
from ...usercode.ownership import display_path
from ...usercode.signatures import signature_of
from ..tla.graphs import dump_graph
from ..tla.tlc import TlaModel
from .drivers.implementation import Interface
from .sources.itf_source import load_itf
from .sources.labels import LabelOptions
from .sources.python_source import PythonSource
from .sources.source import Source
from .sources.tlc_source import load_tlc_graph, source_of_graph

__all__ = ["Loaded", "SourceKind", "kind_of", "load_files", "load_python", "load_tla"]

SourceKind: TypeAlias = Literal["a Python specification", "a TLA+ specification", "ITF traces", "a TLC graph"]


@dataclass(frozen=True)
class Loaded:
    """A specification that is ready to be played. `name` is short, and `title` also has the bounds or files."""

    name: str
    title: str
    source: Source
    interface: Interface


def kind_of(given: Sequence[Any], folder: Path) -> SourceKind:
    """Return the kind of specification that `given` names.

    Raises:
        UsageError: It names nothing, an unknown kind of file, or several things that are not all ITF traces.
    """
    kinds = [_kind_of_one(each, folder) for each in given]
    if not kinds:
        raise UsageError("no specification was given; pass one in Python or TLA+, ITF traces or a TLC graph")
    if len(kinds) > 1 and set(kinds) != {"ITF traces"}:
        raise UsageError(
            f"pass one specification, or only ITF traces, got {', '.join(map(str, given))}; "
            "a Python driver goes after --driver, and a command after --"
        )
    return kinds[0]


def _kind_of_one(given: Any, folder: Path) -> SourceKind:
    if not isinstance(given, str | Path) or given in PROTOCOL_MODULES:
        return "a Python specification"
    path = folder / given
    if path.suffix == ".tla":
        return "a TLA+ specification"
    if path.suffix == ".qnt":
        raise UsageError(f"{given}: pass its traces, from `quint run --mbt --out-itf 'trace{{seq}}.itf.json' {given}`")
    if path.is_dir() or not {".json", ".itf"}.isdisjoint(path.suffixes):
        return "ITF traces"
    if not {".dot", ".gv"}.isdisjoint(path.suffixes):
        return "a TLC graph"
    if path.is_file() and path.suffix != ".py":
        raise UsageError(f"{given}: unknown kind of specification; its name must end in .py, .tla, .itf.json or .dot")
    return "a Python specification"


def load_python(given: Any, folder: Path, mutant: str, bounds: Mapping[str, int]) -> Loaded:
    """Load a built-in specification, the `SPEC` of a file or module, a `Specification`, or a protocol class or object."""
    if isinstance(given, str | Path):
        name = str(given)
        origin, attribute = split_source(name)
        if Path(name).name != name and not attribute and not name.endswith(".py"):
            raise UsageError(f"{name}: no such file or directory")
        is_built_in = name in PROTOCOL_MODULES or not is_module(origin)
        given = specification(name) if is_built_in else load_object(name, folder, default="SPEC")
    if isinstance(given, type):
        given = Specification(name=given.__name__, protocol=given)
    if isinstance(given, Specification):
        name, all_bounds = given.name, {**given.bounds, **bounds}
        title = " ".join([name, *filter(None, [mutant]), *(f"{key}={bound}" for key, bound in all_bounds.items())])
        rules = rules_of(given.build(mutant, all_bounds))
    elif mutant or bounds:
        raise UsageError("bounds and mutants have no effect on a protocol object; pass its class or its Specification")
    else:
        name = title = type(given).__name__
        rules = rules_of(given)
    source = PythonSource(rules)
    arguments: dict[str, tuple[tuple[str, ...], ...]] = {}
    for action in rules.actions:
        names = tuple(signature_of(action.rule).parameters)
        arguments[action.name] = (names[len(names) - len(action.domains) :],)
    return Loaded(
        name, title, source, Interface(arguments=arguments, is_exact=True, has_initial_choice=_has_choice(source))
    )


def load_files(kind: SourceKind, given: Sequence[str | Path], folder: Path, labels: LabelOptions) -> Loaded:
    """Load ITF traces or a TLC graph."""
    paths = [Path(display_path(folder / each)) for each in given]
    source = load_itf(paths, labels) if kind == "ITF traces" else load_tlc_graph(paths[0], labels)
    return _loaded(paths, source)


def load_tla(model: TlaModel, labels: LabelOptions, states_max: int | None) -> Loaded:
    """Have TLC dump the graph of a TLA+ specification, and load that."""
    dump = dump_graph(model, states_max)
    source = source_of_graph(dump.graph, labels)
    source.coverage += dump.coverage
    ambiguous = ", ".join(entry.name for entry in source.coverage if entry.kind == "action")
    if ambiguous and not any(edge.arguments for edge in dump.graph.edges):  # as with an old TLC
        reason = f"TLC wrote none, so the driver could choose any outcome of {ambiguous}"
        remedy = "if an action has arguments, pass --labels, or use a TLC of March 2025 or later"
        source.coverage.append(
            CoverageEntry(kind="field", name="arguments", treatment="unchecked", reason=reason, remedy=remedy)
        )
    if constraint := model.configuration.text_of("ACTION_CONSTRAINT"):
        reason = (
            "is an ACTION_CONSTRAINT, so a step that it removes is not tested, and is a mismatch if the code takes it"
        )
        source.coverage.append(CoverageEntry(kind="graph", name=constraint, treatment="interpreted", reason=reason))
    return _loaded([model.path], source)


def _loaded(paths: Sequence[Path], source: Source) -> Loaded:
    title = str(paths[0]) + f" and {len(paths) - 1:,} more" * (len(paths) > 1)
    interface = Interface(
        arguments=_argument_names(source), has_initial_choice=_has_choice(source), has_all_actions=not source.recorded
    )
    return Loaded(paths[0].resolve().name.partition(".")[0] or "traces", title, source, interface)


def _has_choice(source: Source) -> bool:
    """Return whether the driver must be told which initial state to start in."""
    first, *others = source.initial()
    variables = source.variables(first.target)
    return any(each.arguments != first.arguments and source.variables(each.target) != variables for each in others)


def _argument_names(source: Source) -> dict[str, tuple[tuple[str, ...], ...]]:
    """Return the lists of argument names with which each action occurs in a finite source."""
    found: dict[str, dict[tuple[str, ...], None]] = {action: {} for action in source.actions}
    pending: list[Hashable] = [each.target for each in source.initial()]
    seen = set(pending)
    while pending:
        for action, arguments, target in source.transitions(pending.pop()):
            found[action][tuple(arguments)] = None
            if target not in seen:
                seen.add(target)
                pending.append(target)
    return {action: tuple(names) for action, names in found.items()}
