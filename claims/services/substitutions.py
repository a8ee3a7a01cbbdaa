"""The caveats that say how the nodes of a compose project differ from its containers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from ...harness.system import Variant
from ...histories.coverage import SUBSTITUTION, CoverageEntry


def substitution_entries(variant: Variant) -> Iterator[CoverageEntry]:
    """Yield an entry for each substitution, and one for the services that were left out."""
    if not variant.is_service:
        return
    from ...harness.services.definition import cluster_of  # noqa: PLC0415  # only for services
    from ...harness.services.host import ServiceHost  # noqa: PLC0415

    service = variant.host.described if isinstance(variant.host, ServiceHost) else None
    cluster = cluster_of(service) if service else None
    if cluster is None or cluster.project is None:
        return
    nodes_by_phrase = defaultdict[str, list[str]](list)
    for node, container in cluster.project.containers.items():
        if container.substitution:
            nodes_by_phrase[container.substitution].append(node)
    texts = [f"substituted in {', '.join(nodes)}: {phrase}" for phrase, nodes in nodes_by_phrase.items()]
    if left_out := sorted(set(cluster.project.left_out.values())):
        texts.append(f"left out: {', '.join(left_out)}")
    for text in texts:
        yield CoverageEntry(kind="caveat", name=text, treatment="interpreted", code=SUBSTITUTION)
