"""The ways in which a method might be called, from its annotations, its names and the user's arguments."""

from __future__ import annotations

import builtins
import inspect
import re
import sys
import typing
from collections import ChainMap, defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice, product
from types import NoneType, SimpleNamespace
from typing import Any, Final, NamedTuple, TypeAlias

from ....histories.errors import IncompatibleLibrary, UsageError, no_such
from ....usercode.signatures import signature_of
from ..caller import CREATE
from .domains import Domain, Role, alternatives, domain_of, one_of
from .encoding import EarlierResult, Stub
from .members import PLAIN_DATA, is_required, parameters_of
lazy from .sampling import sample


def _words(words: str) -> Callable[[str], Any]:
    """Return a test for whether a name contains one of these words, or its plural."""
    return re.compile(rf"(?:^|_)(?:{words.replace(' ', '|')})s?(?:$|_)").search


is_size: Final = _words("maxsize maxlen size capacity limit threshold max num permit value")
is_duration: Final = _words("timeout ttl delay interval second age time deadline expire expiry")
is_number: Final = _words("n amount count delta weight parties priority")
is_key: Final = _words("k key name id")
is_index: Final = _words("index idx pos position offset")
is_value: Final = _words("v val value item element obj data message msg payload default")
is_text: Final = _words("name text path file filename dir directory folder url host prefix topic word")
is_callback: Final = _words("f fn func function callback cb predicate handler listener loader compute ttu")
is_subscription: Final = _words(
    "on once off listen listener handler callback observer (?:un)?(?:subscribe|register|bind|watch) (?:dis)?connect "
    "attach detach remove discard"
)
is_maker: Final = _words("factory create creator make connect")
is_system_handle: Final = _words("fd fileno pid")
is_lookup: Final = _words("remove discard contains count index has find")
is_lender: Final = _words("acquire checkout borrow lease reserve allocate alloc getconn open begin subscribe register")
is_taker: Final = _words(
    "release checkin return back free putconn close commit rollback unsubscribe unregister ack cancel"
)
is_handle: Final = _words("conn connection handle token lease resource ticket")

GUESSES: Final[tuple[Any, ...]] = (
    int,
    list,
    str,
    bytes,
    dict,
    Callable,
    list[str],
    dict[str, int],
    tuple[int, int],
    Callable[..., Awaitable[int]],
)
COMBINATIONS_MAX: Final = 300


class Parameter(NamedTuple):
    """A parameter, and the source of its arguments.

    Attributes:
        label: The type or source, for display.
        is_keyword: Whether it is passed by name.
        is_optional: Whether most calls leave it out.
        is_guess: Whether the source is a guess.
        producer: The method whose results it takes, or "".
        is_callback: Whether it takes a drawn callback.
    """

    name: str
    label: str
    domain: Domain
    is_keyword: bool = False
    is_optional: bool = False
    is_guess: bool = False
    producer: str = ""
    is_callback: bool = False

    def __str__(self) -> str:
        return f"{self.name}: {self.label}{' = ...' * self.is_optional}"


Signature: TypeAlias = tuple[Parameter, ...]


class Signatures:
    """Proposes signatures for the methods of one object.

    Attributes:
        results: For each method that has returned something that another could take, its function and that result.
        key_type: The first guess for a key.
    """

    def __init__(self, arguments: Mapping[str, Any], seed: int, sample_type: Callable[[Any], Sequence[Any]]) -> None:
        self.results: dict[str, tuple[Any, Any]] = {}
        self.key_type: type = int
        self._sample_type = sample_type
        self._without_values: set[tuple[str, str]] = set()
        shared: dict[int, Domain] = {}
        self._given = {
            name: shared.setdefault(id(source), one_of(_values_of(name, source, seed)))
            for name, source in arguments.items()
        }

    def rename(self, alias: str, method: str) -> None:
        """Treat the user's arguments for `alias` as arguments for `method`."""
        self._given = {
            re.sub(rf"^{re.escape(alias)}\.", f"{method}.", name): each for name, each in self._given.items()
        }

    def check_names(self, functions: Mapping[str, Any]) -> None:
        """Raise `UsageError` if one of the user's arguments fits none of these functions."""
        known = [
            f"{method}.{each.name}" for method in functions for each in self._parameters(method, functions[method])
        ]
        for name in self._given:
            if not any(name in (each, each.partition(".")[2]) for each in known):
                names = known if "." in name else sorted({each.partition(".")[2] for each in known})
                raise UsageError(f"--argument: {no_such('parameter', name, names)}")

    def propose(self, method: str, function: Any) -> Iterator[Signature]:
        """Yield signatures with the parameters that every call passes, the most plausible first."""
        parameters = self._parameters(method, function)
        passed = [each for each in parameters if is_required(each) or self._given_for(method, each)]
        rest = next((each for each in parameters if each.kind is each.VAR_POSITIONAL), None)
        last = max(
            (parameters.index(each) for each in passed if each.kind in (each.POSITIONAL_ONLY, each.VAR_POSITIONAL)),
            default=-1,
        )
        fixed = []
        for index, each in enumerate(parameters):
            is_keyword = index > last and (each.kind is each.KEYWORD_ONLY or not is_required(each))
            if each in passed and each is not rest:
                fixed.append(
                    [option._replace(is_keyword=is_keyword) for option in self._options(method, function, each)]
                )
            elif index < last:
                fixed.append([Parameter(each.name, "its default", one_of([each.default]))])
        counts: Sequence[int] = (0,)
        if rest in passed:
            counts = (1, 2, 3)
        elif rest:
            counts = (0, 1, 2, 3) if method == CREATE or passed or parameters_of(function) is None else (1, 0, 2, 3)
        extra = self._options(method, function, rest) if rest else []
        for count in counts:  # the first guess for each number of arguments comes before other guesses
            yield from islice(product(*fixed, *[extra] * count), len(GUESSES) if count == 1 else 1)
        for count in counts:
            yield from islice(_combine([*fixed, *[extra] * count]), 1, COMBINATIONS_MAX // len(counts))

    def optional(self, method: str, function: Any) -> Iterator[Parameter]:
        """Yield the parameters with a default that some calls could pass."""
        for each in self._parameters(method, function):
            if each.default is each.empty or each.kind is each.POSITIONAL_ONLY or self._given_for(method, each):
                continue
            if each.name.startswith("_") or is_duration(each.name) or is_system_handle(each.name):
                continue
            kind = alternatives(_resolve(each.annotation, function))[0]
            if kind is Any and each.default is None and is_callback(each.name):
                kind = Callable
            elif kind is Any:
                kind = int if each.default is None and is_size(each.name) else type(each.default)
            is_simple = (
                kind in (bool, int, float, str) or typing.get_origin(kind) is typing.Literal or _is_callable(kind)
            )
            if (kind in (int, float) and is_size(each.name)) if method == CREATE else is_simple:
                with suppress(LookupError):  # the result of a callback cannot be built
                    yield self._typed(method, each.name, kind)._replace(is_keyword=True, is_optional=True)

    def suggest_options(self, method: str, function: Any) -> str:
        """Return the `--argument` options that might make a call work, or "" if the function has no parameters."""
        parameters = self._parameters(method, function)
        required = list(filter(is_required, parameters))
        suspects = [each for each in required if (method, each.name) in self._without_values] or required
        return " ".join(f"--argument {method}.{each.name}=VALUES" for each in suspects or parameters[:1])

    def _parameters(self, method: str, function: Any) -> list[inspect.Parameter]:
        """Return the parameters, with those that the user gave for this method in place of `**kwargs`."""
        parameters = parameters_of(function)
        if parameters is None:
            parameters = parameters_of(lambda *args, **kwargs: (args, kwargs)) or []
        if parameters and parameters[-1].kind is inspect.Parameter.VAR_KEYWORD:
            parameters.pop()
            for owner, _, name in (each.partition(".") for each in self._given):
                if owner == method and all(each.name != name for each in parameters):
                    with suppress(ValueError):  # `check_names` reports an invalid name
                        parameters.append(inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY))
        return parameters

    def _given_for(self, method: str, parameter: inspect.Parameter) -> Domain | None:
        return self._given.get(f"{method}.{parameter.name}") or self._given.get(parameter.name)

    def _typed(self, method: str, name: str, kind: Any) -> Parameter:
        label = kind.__name__ if isinstance(kind, type) else re.sub(r"[\w<>]+\.(?=[^\d.])|~", "", str(kind))
        takes_callback = any(map(_is_callable, alternatives(kind)))
        # Listeners repeat like keys, so that one call removes what another added.
        role = "listener" if takes_callback and is_subscription(method) else role_of(method, name)
        return Parameter(name, label, domain_of(kind, role, self._sample_type), is_callback=takes_callback)

    def _options(self, method: str, function: Any, parameter: inspect.Parameter) -> list[Parameter]:
        """Return the possible sources of a parameter's arguments, the most plausible first."""
        name, annotation = parameter.name, _resolve(parameter.annotation, function)
        if given := self._given_for(method, parameter):
            return [Parameter(name, "as given", given)]
        likely, possible = self._producers(method, name, annotation)
        if is_system_handle(name):  # a small number would be a real file or process
            return likely
        if Any not in alternatives(annotation):
            kinds = (annotation, int) if float in alternatives(annotation) else (annotation,)
            with suppress(LookupError):
                return [*likely, *(self._typed(method, name, kind) for kind in kinds), *possible]
            self._without_values.add((method, name))
            return likely + possible
        first: Any = self.key_type if role_of(method, name) == "key" else int
        if is_callback(name) or is_maker(name):
            first = Callable
        elif is_text(name):
            first = str
        if (
            re.search("(keys|names|items|values|iterables?)$", name)
            and parameter.kind is not parameter.VAR_POSITIONAL
            and not name.startswith(("max", "num"))
        ):
            first = list[first]
        guesses = [self._typed(method, name, kind) for kind in dict.fromkeys((first, *GUESSES))]
        if method == CREATE and is_maker(name):
            guesses.insert(0, Parameter(name, "Callable", one_of([Stub(object())])))
        return [
            *likely,
            *(each._replace(is_guess=parameter.annotation is parameter.empty) for each in guesses),
            *possible,
        ]

    def _producers(self, method: str, name: str, annotation: Any) -> tuple[list[Parameter], list[Parameter]]:
        """Return the results of other methods that a parameter probably takes, and those that it could take."""
        likely: list[Parameter] = []
        possible: list[Parameter] = []
        kinds = [typing.get_origin(kind) or kind for kind in alternatives(annotation) if kind is not NoneType]
        for producer in sorted(self.results, key=lambda each: not is_lender(each)):
            function, result = self.results[producer]
            if producer == method or any(each.name == name for each in parameters_of(function) or ()):
                continue
            returned = _return_type(function)
            is_declared = Any not in kinds and annotation in (returned, *typing.get_args(returned))
            is_instance = any(kind in type(result).__mro__ for kind in kinds)
            if not (Any in kinds or is_instance or (is_declared and not isinstance(result, Collection))):
                continue
            is_named = is_taker(method) or is_handle(name)
            if isinstance(result, PLAIN_DATA):
                is_likely = (is_named and is_lender(producer)) or (is_declared and hasattr(annotation, "__supertype__"))
            elif any(map(_is_callable, kinds)):  # the result is more often a decorator than a callback
                is_likely = is_named
            else:
                is_likely = Any not in kinds or is_named or method == "put" or name == type(result).__name__.lower()
            option = Parameter(
                name, f"a result of {producer}", one_of([EarlierResult(producer)]), is_guess=True, producer=producer
            )
            (likely if is_likely else possible).append(option)
        return likely, possible


def role_of(method: str, name: str) -> Role:
    """Return the role that the name of a parameter suggests."""
    if method == CREATE or is_number(name) or is_duration(name):
        return "number"
    if is_index(name):
        return "index"
    return "value" if is_value(name) and not is_lookup(method) else "key"


def _is_callable(kind: Any) -> bool:
    origin: object = typing.get_origin(kind) or kind
    return origin is Callable


def _combine(options: Sequence[Sequence[Parameter]]) -> Iterator[Signature]:
    """Yield all combinations, ordered by the sum of their positions in `options`."""

    def with_sum(rest: Sequence[Sequence[Parameter]], total: int) -> Iterator[Signature]:
        if rest:
            for position, option in enumerate(rest[0][: total + 1]):
                yield from ((option, *others) for others in with_sum(rest[1:], total - position))
        elif not total:
            yield ()

    for total in range(sum(map(len, options)) + 1 if all(options) else 0):
        yield from with_sum(options, total)


def _unwrap(function: Any) -> Any:
    while isinstance(function, partial):
        function = function.func
    return inspect.unwrap(inspect.getattr_static(function, CREATE) if isinstance(function, type) else function)


def _return_type(function: Any) -> Any:
    try:
        return _resolve(signature_of(_unwrap(function)).return_annotation, function)
    except TypeError, ValueError:  # many built-in methods have no signature
        return Any


def _resolve(annotation: Any, function: Any) -> Any:
    """Evaluate one annotation of a function. Names that are not defined at run time become `Any`."""
    if annotation is inspect.Parameter.empty:
        return Any
    scope = getattr(_unwrap(function), "__globals__", {})
    names = ChainMap(scope, vars(builtins), vars(typing), defaultdict(lambda: Any))
    holder = SimpleNamespace(__annotations__={"value": annotation})
    try:
        known = {name: names[name] for name in re.findall(r"\w+", str(annotation))}
        return typing.get_type_hints(holder, dict(scope), known)["value"]
    except Exception:  # noqa: BLE001  # an annotation is an arbitrary expression
        return Any


def _values_of(name: str, source: Any, seed: int) -> list[Any]:
    """Return the values of one of the user's arguments."""
    strategies = sys.modules.get("hypothesis.strategies")
    if strategies and isinstance(source, strategies.SearchStrategy):
        try:
            return sample(source, seed)
        except IncompatibleLibrary:
            raise
        except Exception as error:  # a strategy may raise anything
            raise UsageError(
                f"--argument {name}: cannot draw from the strategy: {error!r}; fix it or pass a list"
            ) from error
    if not isinstance(source, Collection) or isinstance(source, (str, bytes, Mapping)) or not len(source):
        raise UsageError(
            f"--argument {name}: expected a non-empty list of values or a Hypothesis strategy, got {source!r}"
        )
    return sorted(source, key=repr) if isinstance(source, (set, frozenset)) else list(source)
