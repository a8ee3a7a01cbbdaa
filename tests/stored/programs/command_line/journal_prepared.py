"""The server in journal_server.py, as a cluster that is prepared once."""

from journal import ask
from journal_server import send

from upheld import Service


def setup(servers):
    servers.wait()
    send((servers[0].host, servers[0].port), ["put", "z", None])


SERVICE = Service.from_command(
    "python journal_server.py {number} {host}:{port} {n1.address}",
    ask,
    actions="get,put",
    nodes=2,
    setup=setup,
    prepare_once=True,
    time_scale=0.1,
)
