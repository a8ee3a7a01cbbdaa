"""`upheld spec list` and `upheld spec show`.

With `--json`, `spec list` prints the built-in `mappings`, and `protocols` with `protocol`, `bounds`, `variants` and
`what` (a description). `spec show` prints those four, and:

- `actions`, `invariants`, `goals` (liveness properties, each with its `formula`), `initial_states` (a number) and
  `final_states` (a description, or null);
- `fairness`: conditions with `fair` (`weak` or `strong`), `actions` and `per` (the condition holds separately for each
  value of these parameters);
- `starts`: for each named starting state, the steps that reach it from the initial state;
- `refutations`: for each built-in mutant, its `variant` and a `Refutation`.
"""

from __future__ import annotations

from ..output import Output
from ..specifications import load_specification, parse_bounds, report_user_errors
from ..status import Status
from .parameters import BoundsOption, MutantOption, ProtocolArgument
lazy from ...reports.protocols import ProtocolDescription, draw_states, protocol_row, protocol_table
lazy from ...reports.text import indented
lazy from ...specs.maps import MAPPING_MODULES
lazy from ...specs.protocols import rules_of
lazy from ...specs.protocols.registry import PROTOCOL_MODULES, specification


def list_protocols(output: Output) -> Status:
    """List the built-in protocol specifications and trace mappings."""
    rows = [protocol_row(specification(name)) for name in PROTOCOL_MODULES]
    output.show(lambda: protocol_table(rows))
    output.show(lambda: indented([f"mappings: {', '.join(MAPPING_MODULES)}"], "dim"))
    output.emit_json({"protocols": rows, "mappings": list(MAPPING_MODULES)})
    return Status.UPHELD


def show(
    output: Output, protocol: ProtocolArgument, *, bounds: BoundsOption = None, mutant: MutantOption = ""
) -> Status:
    """Describe a protocol.

    Shows its bounds, actions, fairness, properties, initial and final states and mutants, and draws the state graph if
    it is small.
    """
    specification = load_specification(protocol)
    with report_user_errors(specification.protocol):
        overrides = parse_bounds(bounds or [])
        rules = rules_of(specification.build(mutant, overrides))
        description = ProtocolDescription(
            specification, {**specification.bounds, **overrides}, rules, draw_states(rules), mutant
        )
        output.show(lambda: description)
    output.emit_json(description.to_json())
    return Status.UPHELD
