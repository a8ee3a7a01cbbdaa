"""One description of the server in kv.py, for `upheld run`, `upheld conform`, pytest and `upheld live`."""

from kv import ask

from upheld import Service

SERVICE = Service.from_command("python kv.py {port} {peers}", ask)
SYNCED = Service.from_command("python kv.py {port} {peers} --sync", ask)
