"""The recorded lines are those that a trace function sees, and recording changes nothing else."""

import runpy
import sys
import traceback
from functools import partial

import pytest

from upheld.usercode.functions import functions_by_file
from upheld.usercode.line_recording import TOOL, LineRecorder

SOURCE = '''
"""A module."""
from __future__ import annotations


def make_counter():
    count = 0

    def counter():
        """Count."""
        nonlocal count
        count += 1
        return count

    return counter


COUNTER = make_counter()


class Machine:
    def __private(self, number):
        yield from range(number)

    def step(self, number):
        if (
            number > 2
            and number < 9
        ):
            return COUNTER()
        elif number == 0:
            raise KeyError(number)
        for each in self.__private(number):
            match each:
                case 1:
                    break
                case _:
                    continue
        else:
            number = [x
                for x in range(3)]
        try:
            number = 1 // (number == 2)
        except ZeroDivisionError:
            def late():
                return "late"
            return late()
        finally:
            self.last = number
        return number
'''


@pytest.fixture(scope="module")
def incremental_heap_scan():
    """These tests use upheld's own scan of the heap."""


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "machine.py"
    path.write_text(SOURCE)
    return str(path)


def traced_lines(call, file):
    lines, previous = set(), sys.gettrace()

    def trace(frame, event, _):
        if event == "line" and frame.f_code.co_filename == file:
            lines.add(frame.f_lineno)
        return trace

    sys.settrace(trace)
    try:
        call()
    finally:
        sys.settrace(previous)
    return lines


def statements_on(lines, file):
    functions = functions_by_file({file: SOURCE.encode()}, ())[file]
    return {each.start for function in functions for each in function.statements if not lines.isdisjoint(each)}


@pytest.mark.slow
def test_each_call_records_the_statements_that_a_trace_function_sees(file):
    machine, recorder = runpy.run_path(file)["Machine"](), LineRecorder({file: SOURCE.encode()})
    for number in (1, 2, 3, 1, 9):
        call = partial(machine.step, number)
        (lines,) = recorder.record(call)[1].values()
        assert statements_on(lines, file) == statements_on(traced_lines(call, file), file) != set()


@pytest.mark.slow
def test_another_trace_function_sees_the_same_statements_during_recording(file):
    call, recorder = partial(runpy.run_path(file)["Machine"]().step, 1), LineRecorder({file: SOURCE.encode()})
    during = traced_lines(partial(recorder.record, call), file)
    assert statements_on(during, file) == statements_on(traced_lines(call, file), file) != set()


@pytest.mark.slow
def test_an_unused_copy_of_a_file_hides_no_lines(file):
    call = partial(runpy.run_path(file)["Machine"]().step, 1)
    (lines,) = LineRecorder({file: SOURCE.encode(), f"{file}.copy": SOURCE.encode()}).record(call)[1].values()
    assert statements_on(lines, file) == statements_on(traced_lines(call, file), file)


@pytest.mark.slow
def test_an_exception_keeps_its_line_and_the_tool_id_is_freed(file):
    machine = runpy.run_path(file)["Machine"]()
    with pytest.raises(KeyError) as raised:
        LineRecorder({file: SOURCE.encode()}).record(partial(machine.step, 0))
    *_, (_, line) = traceback.walk_tb(raised.tb)
    assert SOURCE.splitlines()[line - 1].strip() == "raise KeyError(number)"
    assert sys.monitoring.get_tool(TOOL) is None


def test_a_call_is_made_but_not_measured_if_another_tool_has_the_id(file):
    call = partial(runpy.run_path(file)["Machine"]().step, 3)
    sys.monitoring.use_tool_id(TOOL, "another tool")
    try:
        assert LineRecorder({file: SOURCE.encode()}).record(call) == (1, None)
        assert sys.monitoring.get_tool(TOOL) == "another tool"
    finally:
        sys.monitoring.free_tool_id(TOOL)


@pytest.mark.parametrize(
    ("source", "names"),
    [
        pytest.param("def a(): return 1\nclass B:\n async def c(self): return 1", ["a", "B.c"], id="plain"),
        pytest.param("def a(): return b()\ndef b(): return 1\nX = a()", [], id="called by the import"),
        pytest.param("def a():\n def b(): return 1\n return b\nX = a()", ["a.b"], id="made by the import"),
        pytest.param("def a(): ...\ndef b(): raise NotImplementedError", [], id="stubs"),
        pytest.param("def test_a(): return 1\n@pytest.fixture\ndef b(): return 1", [], id="tests"),
        pytest.param("@functools.lru_cache(8)\ndef a(): return 1", [], id="cached"),
        pytest.param("def a(): return 1\nX = Claim(by=Examination(examine=a))", [], id="a checker"),
        pytest.param("class Mutant:\n def a(self): return 1", [], id="a skipped class"),
    ],
)
def test_functions_that_a_run_could_execute(source, names):
    assert [each.name for each in functions_by_file({"a.py": source.encode()}, {"Mutant"})["a.py"]] == names
