"""Finds the host names of each service, and the services that can use them."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from .config import ServiceConfig


def list_hosts(
    name: str, services: Mapping[str, ServiceConfig], networks: Collection[str] | None = None
) -> tuple[str, ...]:
    """Return the other names and the fixed addresses of a service on these networks, or on any."""
    service = services.get(name, {})
    hosts = [service.get("container_name"), service.get("hostname")]
    if "hostname" in service and "domainname" in service:
        hosts.append(f"{service['hostname']}.{service['domainname']}")
    for network, settings in service.get("networks", {}).items():
        if settings and (networks is None or network in networks):
            hosts += [*settings.get("aliases", ()), settings.get("ipv4_address")]
    for other in services.values():
        hosts += [link.partition(":")[2] for link in other.get("links", ()) if link.startswith(f"{name}:")]
    return tuple(sorted({host for host in hosts if host and host not in {name, "localhost"}}))


def list_hidden_hosts(
    name: str, nodes: Collection[str], services: Mapping[str, ServiceConfig], internal: Collection[str]
) -> tuple[str, ...]:
    """Return the host names of the nodes that a service cannot use. A node that is no service is an outside host."""
    networks = _list_networks(services[name])
    hidden = set()
    for other in nodes:
        shared = networks & _list_networks(services[other]) if other in services else networks.difference(internal)
        visible = [other, *list_hosts(other, services, shared)] if shared else []
        hidden |= {other, *list_hosts(other, services)}.difference(visible)
    return tuple(sorted(host.lower() for host in hidden))


def _list_networks(service: ServiceConfig) -> set[str]:
    return set(service.get("networks") or ["default"])
