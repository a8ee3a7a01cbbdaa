"""Finds the user's lines that a handler call runs, and the line that makes each change of the node's memory.

The tracer uses `sys.settrace`, and only during a call, so a debugger or coverage tool is back in place afterward. It
takes a snapshot of the memory between any two lines that may write to an object, and at the end of the call. A line may
write if its bytecode stores something or names one of `MUTATORS`, or if it calls Python code that is not traced.
"""

from __future__ import annotations

import dis
import linecache
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import lru_cache
from importlib.util import decode_source
from pathlib import Path
from traceback import walk_stack
from types import CodeType, FrameType, FunctionType, ModuleType
from typing import Any, Final, NamedTuple, TypeAlias

from msgspec.structs import replace

from ...histories.steps import Branch, Change, Function, Line, Tree
from ...usercode.ownership import PACKAGE, owner
from ...usercode.sources import IMPORTED
from ..guards import modules_of
from ..system import Variant
from .memory import Snapshot, Walk, differences

WRITES: Final = frozenset({"STORE_ATTR", "STORE_SUBSCR", "STORE_SLICE", "DELETE_ATTR", "DELETE_SUBSCR"})
MUTATORS: Final = frozenset(
    {"append", "extend", "insert", "pop", "remove", "clear", "sort", "reverse", "popitem", "setdefault", "update"}
    | {"add", "discard", "difference_update", "intersection_update", "symmetric_difference_update", "subtract"}
    | {"appendleft", "extendleft", "popleft", "rotate", "setattr", "delattr", "__setattr__", "__setitem__"}
    | {"__delattr__", "__delitem__", "setitem", "delitem"}
    | {"heapify", "heappop", "heappush", "heappushpop", "heapreplace", "insort", "insort_left", "insort_right"}
)
"""The functions and methods of the standard library that change an object."""

OBJECTS_PER_CALL: Final = 2_000
OBJECTS_PER_RUN: Final = 1_000_000
"""After snapshots have visited this many objects, a call takes only one more, and the lines of its changes are guessed."""

EVENTS_PER_CALL: Final = 100_000
EVENTS_PER_RUN: Final = 10_000_000
"""After this many lines and function calls, the rest of a call is not traced, because tracing is many times slower."""

RUNTIME_MODULES: Final = frozenset({f"{PACKAGE}.impl.node", f"{PACKAGE}.impl.sequential"})
ADAPTERS: Final = f"{PACKAGE}.impl.conformance."
"""The package of the suites' helpers. An effect is attributed to the line that called them."""
LAYERS: Final = (f"{PACKAGE}.impl.conformance.log.", f"{PACKAGE}.claims.conformance.raft_log")
LAYER_SEND: Final = "LogOutbox.send"
HOST: Final = f"{PACKAGE}.claims.conformance.crdts."
"""The package of the node and client that call a CRDT adapter. Neither their lines nor their memory are recorded."""

Position: TypeAlias = tuple[int, int]
"""The fields of a `Line`. A plain tuple is faster to create."""


class Bytecode(NamedTuple):
    """What the lines of a code object do.

    Attributes:
        reads, names: By line, the path segments of the attributes that it reads, and that it reads or writes.
        writing_lines: The lines that may write to an object.
    """

    reads: dict[int, set[str]]
    names: dict[int, set[str]]
    writing_lines: set[int]
    last_line: int


@lru_cache(maxsize=4096)
def _analyze(code: CodeType) -> Bytecode:
    reads: defaultdict[int, set[str]] = defaultdict(set)
    names: defaultdict[int, set[str]] = defaultdict(set)
    writing_lines, last_line = set(), code.co_firstlineno
    for each in dis.get_instructions(code):
        if each.positions is None or each.positions.lineno is None:
            continue
        line, last_line = each.positions.lineno, max(last_line, each.positions.end_lineno or 0)
        if each.opname == "LOAD_ATTR":
            reads[line].add(f".{each.argval}")
        if each.opname in {"LOAD_ATTR", "STORE_ATTR", "DELETE_ATTR"}:
            names[line].add(f".{each.argval}")
        is_mutator = each.opcode in dis.hasname and each.argval in MUTATORS
        if each.opname in WRITES or is_mutator or (each.opname == "BINARY_OP" and each.argrepr.endswith("=")):
            writing_lines.add(line)
    return Bytecode(reads, names, writing_lines, last_line)


class TracedCode(NamedTuple):
    """A code object of the user's, and the index of the function that it is or belongs to."""

    code: CodeType
    module: str
    function: int
    bytecode: Bytecode


class Sources:
    """The user's functions that ran in one run.

    The packages of the variant's nodes and clients count as the user's even if they are installed. So do the packages
    that the module of a CRDT adapter imports.

    Attributes:
        adapter: The class of the CRDT adapter that the variant's nodes host, or None.
        has_layer: Whether upheld's own node is around the user's code.
        attributes: The path segments of the attributes that each line reads.
        objects, events: The numbers of objects that all snapshots have visited, and of traced lines and function calls.
    """

    def __init__(self, variant: Variant) -> None:
        modules = [module.__name__ for module in modules_of((variant.nodes, variant.client))]
        is_hosted = any(name.startswith(HOST) for name in modules)
        self.adapter: type | None = variant.nodes.profile.adapter if is_hosted else None  # type: ignore[attr-defined]
        modules += _imported_modules(self.adapter) if self.adapter else ()
        self._packages = {name.partition(".")[0] for name in modules} - sys.stdlib_module_names
        self.has_layer = variant.layer is not None
        self.objects = self.events = 0
        self._functions: list[TracedCode] = []
        self.by_id: dict[int, TracedCode | None] = {}
        self._codes: list[CodeType] = []  # keeps their IDs from being reused
        self.attributes: defaultdict[Line, frozenset[str]] = defaultdict(frozenset)

    def add(self, frame: FrameType) -> TracedCode | None:
        """Register the code of a frame, and return None if it is not the user's."""
        code, module = frame.f_code, str(frame.f_globals.get("__name__", ""))
        traced = None
        if self.is_users(code.co_filename, module):
            traced = TracedCode(code, module, self._index_of(code), _analyze(code))
            if traced.function == len(self._functions):
                self._functions.append(traced)
            for line, names in traced.bytecode.reads.items():
                self.attributes[Line(traced.function, line)] |= names
        self._codes.append(code)
        self.by_id[id(code)] = traced
        return traced

    def is_users(self, file: str, module: str) -> bool:
        """Return whether code in this file and module is the user's."""
        if file.startswith("<") or module.startswith((HOST, *LAYERS)):  # "<string>" is generated, as in a dataclass
            return False
        package = module.partition(".")[0]
        if package == PACKAGE:
            return module.startswith((f"{PACKAGE}.impl.", f"{PACKAGE}.claims.")) and module not in RUNTIME_MODULES
        return owner(file) == "user" or package in self._packages

    def _index_of(self, code: CodeType) -> int:
        """Return the index of the function that contains a lambda or comprehension, or else a new index."""
        for each in reversed(self._functions) if code.co_name.startswith("<") else ():
            is_inside = each.code.co_firstlineno <= code.co_firstlineno <= each.bytecode.last_line
            if is_inside and each.code.co_filename == code.co_filename:
                return each.function
        return len(self._functions)

    def functions(self) -> tuple[Function, ...]:
        """Return the functions with their source text."""
        paths = {each.code.co_filename: _portable_path(each.code.co_filename, each.module) for each in self._functions}
        texts = {file: _read_lines(file) for file in paths}
        functions = []
        for code, _, _, bytecode in self._functions:
            lines = texts[code.co_filename][code.co_firstlineno - 1 : bytecode.last_line]
            source = "".join(lines).removesuffix("\n")
            functions.append(Function(code.co_qualname, paths[code.co_filename], code.co_firstlineno, source))
        return tuple(functions)


def _read_lines(file: str) -> list[str]:
    """Return the lines of the source that runs. The file may have been edited since it was imported."""
    if file in IMPORTED:
        return [f"{line}\n" for line in decode_source(IMPORTED[file]).split("\n")]
    linecache.checkcache(file)
    return linecache.getlines(file)


def _imported_modules(adapter: type) -> Iterator[str]:
    """Yield the names of the modules that define a class and its bases, and of those that they import."""
    for module in modules_of([adapter]):
        for value in () if module.__name__.startswith((HOST, ADAPTERS)) else vars(module).values():
            if issubclass(type(value), ModuleType):
                yield value.__name__
            elif issubclass(type(value), type | FunctionType):
                yield str(value.__module__)


def _portable_path(file: str, module: str) -> str:
    """Return the path of a file from the folder that holds its outermost package."""
    path = Path(file).absolute()
    if module.partition(".")[0] == PACKAGE:
        return "/".join((PACKAGE, *path.parts[-module.count(".") - (path.stem == "__init__") :]))
    root = next((each for each in path.parents if not (each / "__init__.py").is_file()), path.parent)
    return path.relative_to(root).as_posix().encode(errors="backslashreplace").decode()


class Writer(NamedTuple):
    """The line that made a change, if it is known. `order` grows with each snapshot."""

    order: int
    line: Line | None
    is_guessed: bool = False


class TracedCall(NamedTuple):
    """The lines that ran in a call, its changes of the memory, and whether it was traced to its end."""

    lines: tuple[Position, ...]
    changes: tuple[Change, ...]
    is_complete: bool


class Tracer:
    """Traces the calls of one node object. It is a context manager for the duration of a call.

    Attributes:
        tree: The node's memory as of the last `finish`.
        handler: The line at which the user's code was first entered since this attribute was set to None.
    """

    def __init__(self, sources: Sources, *, is_node: bool) -> None:
        self.tree: Tree | None = None
        self.handler: Line | None = None
        self._sources, self._adapter = sources, sources.adapter if is_node else None
        self._snapshot: Snapshot | None = None
        self._stack: list[tuple[TracedCode, FrameType]] = []
        self._previous: Any = None
        self._has_layer = sources.has_layer and is_node
        self._begin_call()

    def _begin_call(self) -> None:
        self._lines: dict[Position, None] = {}
        self._last_line: Position | None = None
        self._sends: list[tuple[object, Line | None]] = []
        self._writes: dict[Position, TracedCode] = {}  # since the last snapshot, the latest last
        self._writers: dict[tuple[str, ...], Writer] = {}
        self._objects = self._events = 0
        self._events_max = min(EVENTS_PER_CALL, EVENTS_PER_RUN - self._sources.events)
        self._is_complete = True

    def __enter__(self) -> None:
        self._previous = sys.gettrace()
        self._stack.clear()
        sys.settrace(self._on_call)

    def __exit__(self, *_: object) -> None:
        sys.settrace(self._previous)

    def watch(self, instance: Any) -> None:
        """Track the memory of this object from now on. The fields that it already has get no line."""
        if self._snapshot is None or self._snapshot.value is not instance:
            self._snapshot = Walk().snapshot(instance)
            self._writes, self._writers = {}, {}

    def current_line(self, sent: object = None) -> Line | None:
        """Return the user's innermost line that is running, or else the last one that ran.

        A host or layer has no line, except for a message `sent` that it has held back until the handler returned.
        """
        if not self._stack and self._has_layer:
            return self._sends.pop(0)[1] if self._sends and self._sends[0][0] is sent else None
        if not self._stack:
            return Line(*self._last_line) if self._last_line and not self._sources.adapter else None
        outside_adapters = (each for each in reversed(self._stack) if not each[0].module.startswith(ADAPTERS))
        traced, frame = next(outside_adapters, self._stack[-1])
        return Line(traced.function, frame.f_lineno)

    # --- trace functions

    def _on_call(self, frame: FrameType, _: str, __: object) -> Any:
        self._events += 1
        if self._events > self._events_max:
            return self._stop_tracing()
        code = frame.f_code
        traced = self._sources.by_id[id(code)] if id(code) in self._sources.by_id else self._sources.add(frame)
        if traced is None:
            if self._has_layer and code.co_qualname == LAYER_SEND:
                self._sends.append((frame.f_locals["message"], self.current_line()))
            if self._stack and frame.f_back is self._stack[-1][1] and _may_change_memory(frame):
                caller, calling = self._stack[-1]
                self._begin_write(caller, calling.f_lineno)
            return None
        function, writing_lines, lines = traced.function, traced.bytecode.writing_lines, self._lines

        def on_event(frame: FrameType, event: str, _: object) -> Any:
            if event == "line" and (number := frame.f_lineno):
                self._events += 1
                if self._events > self._events_max:
                    return self._stop_tracing()
                self._last_line = line = function, number
                lines[line] = None
                if number in writing_lines:
                    self._begin_write(traced, number)
            elif event == "return":
                self._leave(frame)
                return None
            return on_event

        if self.handler is None and not (self._sources.adapter and is_copying(frame)):
            self.handler = Line(function, frame.f_lineno or code.co_firstlineno)
        self._stack.append((traced, frame))
        if self._snapshot is None and (self._adapter or code.co_name == "__init__") and code.co_argcount:
            instance = frame.f_locals.get(code.co_varnames[0])
            is_node = not self._sources.adapter and hasattr(type(instance), "on_message")
            if is_node or type(instance) is self._adapter:  # a factory may construct other objects first
                self.watch(instance)
        if frame.f_lineno != code.co_firstlineno:  # a coroutine resumes in the middle of a line
            return on_event(frame, "line", None)
        return on_event

    def _leave(self, frame: FrameType) -> None:
        frame.f_trace = None  # a suspended coroutine would keep it
        self._stack.pop()
        if self._stack:
            caller, calling = self._stack[-1]
            if calling.f_lineno in caller.bytecode.writing_lines:  # it may store the result
                self._begin_write(caller, calling.f_lineno)
        elif self._has_layer and self._writes:  # the layer's own changes get no line
            self._take_snapshot()

    def _stop_tracing(self) -> Any:
        """Let the rest of the call run at full speed. Its changes and effects get no line."""
        sys.settrace(None)
        self._take_snapshot()
        while self._stack:
            self._stack.pop()[1].f_trace = None
        self._last_line, self._is_complete = None, False

    # --- changes

    def _begin_write(self, code: TracedCode, number: int) -> None:
        line = code.function, number
        is_affordable = self._objects <= OBJECTS_PER_CALL and self._sources.objects <= OBJECTS_PER_RUN
        if self._writes and line not in self._writes and is_affordable:
            self._take_snapshot()
        self._writes.pop(line, None)
        self._writes[line] = code

    def _take_snapshot(self) -> None:
        """Attribute the changes since the last snapshot to the lines that may have written since then."""
        old, walk = self._snapshot, Walk()
        if old is None:
            return
        self._snapshot = walk.snapshot(old.value, old)
        self._objects += walk.objects
        self._sources.objects += walk.objects
        for change in differences(old.tree, self._snapshot.tree):
            self._writers[change.path] = self._find_writer(change.path)
        self._writes.clear()

    def _find_writer(self, path: tuple[str, ...]) -> Writer:
        """Return the only line that may have written, or else guess the last such line that names the field."""
        if len(self._writes) == 1:
            return Writer(self._objects, Line(*next(iter(self._writes))))
        field = next((segment for segment in reversed(path) if segment.startswith(".")), "")
        for (function, number), code in reversed(self._writes.items()):
            if field in code.bytecode.names.get(number, ()):
                return Writer(self._objects, Line(function, number), is_guessed=True)
        return Writer(self._objects, None)

    def finish(self) -> TracedCall:
        """Return what has happened since the last call of this method."""
        changes: list[Change] = []
        self._take_snapshot()
        if self._snapshot is not None:
            if self.tree is None:
                self.tree = Branch(type(self._snapshot.value).__name__)
                changes.append(Change((), None, self.tree))
            if self.tree is not self._snapshot.tree:
                changes += self._add_lines(differences(self.tree, self._snapshot.tree))
                self.tree = self._snapshot.tree
        call = TracedCall(tuple(self._lines), tuple(changes), self._is_complete)
        self._sources.events += self._events
        self._begin_call()
        return call

    def _add_lines(self, changes: Iterable[Change]) -> Iterator[Change]:
        """Give each change the last line that wrote its value, a part of it, or a value that contains it."""
        in_order = sorted(self._writers.items(), key=lambda item: item[1].order)
        within = {path[:depth]: writer for path, writer in in_order for depth in range(len(path) + 1)}
        for change in changes:
            enclosing = (self._writers.get(change.path[:depth]) for depth in range(len(change.path)))
            writers = filter(None, (within.get(change.path), *enclosing))
            last = max(writers, key=lambda writer: writer.order, default=Writer(0, None))
            yield replace(change, line=last.line, is_line_guessed=last.is_guessed)


class TracingSuspended:
    """A context manager in which a `Tracer` is off, because tracing slows down even the code that it ignores."""

    def __enter__(self) -> None:
        self._trace: Any = sys.gettrace()
        self._is_ours = isinstance(getattr(self._trace, "__self__", None), Tracer)  # and not a debugger's
        if self._is_ours:
            sys.settrace(None)

    def __exit__(self, *_: object) -> None:
        if self._is_ours:
            sys.settrace(self._trace)


def is_copying(frame: FrameType) -> bool:
    """Return whether a frame runs because a CRDT suite copies a replica, as opposed to restarting it."""
    callers = (each for each, _ in walk_stack(frame) if str(each.f_globals.get("__name__")).startswith(HOST))
    names = {each.f_code.co_qualname for each in callers}
    return "Library.restore" in names and "Replica.on_start" not in names


def _may_change_memory(frame: FrameType) -> bool:
    """Return whether a function that is not traced may change a node, as the method of a library's container does."""
    module = str(frame.f_globals.get("__name__"))
    return module in RUNTIME_MODULES or not module.startswith(f"{PACKAGE}.")
