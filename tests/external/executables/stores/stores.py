"""One store on five runtimes, each with a twin that skips fsync. The tests put store_service.py beside this file."""

from store_service import ask

from upheld import Service


def twins(program, nodes=1, **options):
    options |= {"actions": "get,put", "nodes": nodes, "faults": "power-loss", "time_scale": 1}
    return [Service.from_command(f"{program} {{port}} {mode}", ask, **options) for mode in ("sync", "no-sync")]


STATIC, STATIC_NO_SYNC = twins("./store")
TOKIO, TOKIO_NO_SYNC = twins("./tokio-store")
NODE, NODE_NO_SYNC = twins("node store.js")
JVM, JVM_NO_SYNC = twins("java -jar store.jar")
ZMQ, ZMQ_NO_SYNC = twins("python zmq_store.py", nodes=2, targets="n2", as_executable=True)
ZMQ_IN_PYTHON, _ = twins("python zmq_store.py", nodes=2, targets="n2")
