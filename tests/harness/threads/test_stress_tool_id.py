"""Threads cannot be controlled without upheld's tool ID of `sys.monitoring`."""

import sys

import pytest

from upheld import UsageError
from upheld.harness.threads.control.points import Points
from upheld.harness.threads.control.tracing import TOOL, monitor_threads


def test_the_tool_that_has_the_id_is_named_and_keeps_it():
    sys.monitoring.use_tool_id(TOOL, "a profiler")
    try:
        with pytest.raises(UsageError, match="'a profiler' uses tool ID"), monitor_threads(Points()):
            pass
        assert sys.monitoring.get_tool(TOOL) == "a profiler"
    finally:
        sys.monitoring.free_tool_id(TOOL)
