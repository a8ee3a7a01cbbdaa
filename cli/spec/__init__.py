"""The `upheld spec` commands: model checking and trace validation."""

from __future__ import annotations

from typing import Final

from ..epilogs import epilog
from ..output import Commands, command
from .describe import list_protocols, show
from .explore import explore
from .trace import trace

spec: Final = Commands(
    name="spec",
    help="Model-check a protocol, or validate a trace against it.",
    epilog=epilog("spec"),
)


for name, function in (("list", list_protocols), ("show", show), ("explore", explore), ("trace", trace)):
    spec.add_command(command(name, function))
