"""The `upheld spec` commands: model checking and trace validation."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

from ..epilogs import epilog
from ..limits import LimitOption, apply_limits, input_limits
from ..options import parse_nanoseconds, parse_seconds
from ..output import Commands, Output, command
from ..parameters import Argument, Option
from ..specifications import load_mapping, load_specification, parse_bounds, report_user_errors
from ..status import Status, most_severe, status_of
from .describe import list_protocols, show
from .explore import explore
from .trace import trace

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ...checkers.exploration.check import PropertyResult

spec: Final = Commands(
    name="spec",
    help="Model-check a protocol, or validate a trace against it.",
    epilog=epilog("spec"),
)


for name, function in (("list", list_protocols), ("show", show), ("explore", explore), ("trace", trace)):
    spec.add_command(command(name, function))
