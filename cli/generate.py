"""`upheld generate`: histories made to order, with an anomaly planted if somebody asks for one."""

from __future__ import annotations

from typing import Annotated

from ..histories.errors import UsageError
from .options import named
from .output import Output
from .parameters import Argument, Option
from .status import Status


def generate(
    output: Output,
    target: Annotated[
        str, Argument(metavar="FILE", help="What to write, compressed for .gz and .zst; - for standard output.")
    ] = "-",
    *,
    model: Annotated[
        str,
        Option("--model", metavar="M", autocompletion=named("models"), help="Whose objects the processes use."),
    ] = "register",
    operations: Annotated[int, Option(min=1, metavar="N", help="How many.")] = 1000,
    processes: Annotated[int, Option(min=1, metavar="N", help="How many clients there are at a time.")] = 5,
    keys: Annotated[
        int | None, Option(min=1, metavar="N", help="How many objects; one, if the anomaly needs no more.")
    ] = None,
    values: Annotated[
        int | None,
        Option(min=1, metavar="N", help="How many different values; by default each write has its own."),
    ] = None,
    size: Annotated[
        int | None, Option(min=1, metavar="N", help="The room of a queue or cache, the permits of a semaphore.")
    ] = None,
    pending: Annotated[
        float, Option(min=0, max=1, metavar="SHARE", help="Of operations whose outcome nobody knows.")
    ] = 0.0,
    failing: Annotated[float, Option(min=0, max=1, metavar="SHARE", help="Of operations that fail.")] = 0.0,
    anomaly: Annotated[
        str, Option("--anomaly", metavar="A", help="What to plant in the middle, such as stale-read.")
    ] = "",
) -> Status:
    """Make a history to order, right or wrong in one way.

    Processes use the objects of a model, and their operations overlap.

    The header says what was planted and where; `upheld check` does not look at that. Any number of operations fits into
    memory, and the same options give the same bytes.
    """
    from ..histories.sinks import write_pieces
    from ..specs.generation import Order
    from ..specs.generation import generate as pieces

    if output.json and target == "-":
        raise UsageError("--json and - both want standard output; name a file to write")
    order = Order(
        model=model,
        operations=operations,
        processes=processes,
        keys=keys,
        values=values,
        size=size,
        pending=pending,
        failing=failing,
        anomaly=anomaly,
        seed=output.seed or 0,
    )
    with output.progress(f"generating {operations:,} operations"):
        write_pieces(pieces(order), target)
    output.emit_json(
        {"output": target, "model": model, "operations": operations, "anomaly": anomaly, "seed": order.seed}
    )
    return Status.UPHELD
