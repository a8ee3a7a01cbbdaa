"""Built-in trace mappings, for `upheld spec trace LOG --map NAME`.

See docs/reference/spec.md.
"""

from collections.abc import Mapping
from typing import Final

MAPPING_MODULES: Final[Mapping[str, str]] = {
    name: f"{__name__}.{name.replace('-', '_')}"
    for name in (
        "etcd-raft",
        "raft-log",
        "raft-elections",
        "paxos",
        "multi-paxos",
        "primary-backup",
        "last-writer-wins",
        "two-phase",
        "chat",
    )
}
"""The module that exports each built-in mapping as `MAP`, by short name."""
