"""Parameters that the `upheld spec` commands share."""

from __future__ import annotations

from typing import Annotated

from ..parameters import Argument, Option


def protocols(incomplete: str) -> list[str]:
    from ...specs.protocols.registry import PROTOCOL_MODULES

    return [name for name in PROTOCOL_MODULES if name.startswith(incomplete)]


ProtocolArgument = Annotated[
    str,
    Argument(
        metavar="PROTOCOL",
        autocompletion=protocols,
        help="A name from `upheld spec list`, or a file that exports SPEC.",
    ),
]
BoundsOption = Annotated[
    list[str] | None,
    Option("--bounds", metavar="NAME=N,...", help="Bounds of the model; `upheld spec show` lists them."),
]
MutantOption = Annotated[str, Option("--mutant", "--variant", metavar="NAME", help="Mutant (planted bug) to apply.")]
