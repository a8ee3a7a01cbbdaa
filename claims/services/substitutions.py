"""The caveats that say how the nodes of a compose project differ from its containers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from functools import partial

from ...harness.system import Variant
from ...histories.coverage import REWRITTEN_PATH, SUBSTITUTION, CoverageEntry
lazy from ...harness.services.machines.host import ServiceHost
lazy from ...harness.services.machines.programs import list_rewritten_paths


def substitution_entries(variant: Variant) -> Iterator[CoverageEntry]:
    """Yield an entry for each substitution, for the services that were left out, and for each rewritten path."""
    if not variant.is_service:
        return
    host = variant.host
    if not (isinstance(host, ServiceHost) and host.described and host.cluster and (project := host.cluster.project)):
        return
    caveat = partial(CoverageEntry, kind="caveat", treatment="interpreted")
    nodes_by_phrase = defaultdict[str, list[str]](list)
    for node, container in project.containers.items():
        is_executable = host.cluster.is_named_executable(node) and container.words[0] == "python"
        is_executable &= node not in host.cluster.stand_ins
        if phrase := container.with_substitution("Python as an executable" if is_executable else "").substitution:
            nodes_by_phrase[phrase].append(node)
    for phrase, nodes in nodes_by_phrase.items():
        yield caveat(name=f"substituted in {', '.join(nodes)}: {phrase}", code=SUBSTITUTION)
    if left_out := sorted(set(project.left_out.values())):
        yield caveat(name=f"left out: {', '.join(left_out)}", code=SUBSTITUTION)
    for node, paths in list_rewritten_paths(host.described, host.cluster).items():
        for path in paths:
            yield caveat(name=f"rewritten in {node}: {path}", code=REWRITTEN_PATH)
