"""Three nodes of ZooKeeper, which store a set as nodes below the root. It needs `libzookeeper-java` and kazoo."""

import socket

from kazoo.client import KazooClient

from upheld import Call, Server, Service

CLASS_PATH = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
COMMAND = f"""java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp {CLASS_PATH}
    org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg"""

CONFIGURATION = """\
tickTime=200
initLimit=10
syncLimit=4
dataDir={folder}
clientPort=2181
maxClientCnxns=0
admin.enableServer=false
server.1={n1.host}:2888:3888
server.2={n2.host}:2888:3888
server.3={n3.host}:2888:3888
"""


def ask(call: Call, server: Server) -> list[int] | None:
    prefix = f"{call.key}_"
    client = KazooClient(f"{server.host}:{server.port}")
    client.start(timeout=2)
    try:
        if call.action == "add":
            client.create(f"/{prefix}{call.argument}")
            return None
        client.set("/", b"")  # a read may be stale unless it follows a write
        return [int(name.removeprefix(prefix)) for name in client.get_children("/") if name.startswith(prefix)]
    finally:
        client.stop()
        client.close()


def is_ready(server: Server) -> bool:
    with socket.create_connection((server.host, server.port), timeout=1) as connection:
        connection.sendall(b"srvr")
        with connection.makefile() as status:
            return "Mode:" in status.read()


SERVICE = Service.from_command(
    COMMAND,
    ask,
    files={"zoo.cfg": CONFIGURATION, "myid": "{number}"},
    port=2181,
    ready=is_ready,
    model="set",
    actions="add,read",
    time_scale=2,
)
