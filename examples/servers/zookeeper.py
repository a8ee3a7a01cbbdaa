"""Show that ZooKeeper's reads are stale during a partition, unless the client writes first.

python zookeeper.py [sync | write]
"""

import socket
import sys
from functools import cache

from kazoo.client import KazooClient

from upheld import Call, Server, cluster

JARS = "zookeeper zookeeper-jute slf4j-api slf4j-simple metrics-core snappy-java commons-io netty-handler netty-common"
CLASS_PATH = ":".join(f"/usr/share/java/{name}.jar" for name in [*JARS.split(), "netty-transport", "netty-buffer"])
CONFIG = """tickTime=400 initLimit=20 syncLimit=4 dataDir={folder} clientPort=2181 maxClientCnxns=0
    admin.enableServer=false server.1={n1.host}:2888:3888 server.2={n2.host}:2888:3888 server.3={n3.host}:2888:3888"""


def command(server: Server) -> str:
    """Write the configuration. Each node has its own address, so all use the usual ports."""
    (server.folder / "zoo.cfg").write_text(server.fill("\n".join(CONFIG.split())))
    (server.folder / "myid").write_text(server.fill("{number}"))
    return f"java -Xmx128m -cp {CLASS_PATH} org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg"


def status(server: Server) -> str:
    """Return the server's statistics. They include its mode once it serves requests."""
    with socket.create_connection((server.host, server.port), timeout=1) as connection:
        connection.sendall(b"srvr")
        return connection.makefile().read()


@cache
def session(server: Server, _action: str) -> KazooClient:
    """Return a session on one server. Each action has its own, or reads would wait behind a blocked write."""
    client = KazooClient(f"{server.host}:{server.port}", connection_retry={"max_tries": -1, "max_delay": 0.5})
    client.start()
    return client


def ask(call: Call, server: Server) -> int | None:
    """Put or get. A node that does not exist, or is still empty, has no value."""
    client, path = session(server, call.action), f"/{call.key}"
    if not client.connected:
        raise ConnectionRefusedError(f"{server.name} is not serving")
    if call.action == "put":
        client.ensure_path(path)
        client.set(path, str(call.argument).encode())
        return None
    if "sync" in sys.argv:
        client.sync(path)  # needs no quorum, so an isolated leader can still answer
    elif "write" in sys.argv:
        client.set("/", b"")
    data = client.exists(path) and client.get(path)[0]
    return int(data) if data else None


with cluster(command, network="namespaces", port=2181, ready=lambda s: "Mode:" in status(s), startup=90) as servers:
    print(servers.exercise(ask, "kv", actions=["get", "put"], faults="partition", interval=6, readers=3, rate=60))
