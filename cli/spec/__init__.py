"""The `upheld spec` commands: model checking, trace validation and model-based testing."""

from __future__ import annotations

from typing import Final

from ..epilogs import epilog
from ..output import Commands, command
from .describe import list_protocols, show
from .explore import explore
from .test import build_command
from .trace import trace

spec: Final = Commands(
    name="spec",
    help="Model-check a protocol, or test traces and code against it.",
    epilog=epilog("spec"),
)


for name, function in (("list", list_protocols), ("show", show), ("explore", explore), ("trace", trace)):
    spec.add_command(command(name, function))
spec.add_command(build_command())
