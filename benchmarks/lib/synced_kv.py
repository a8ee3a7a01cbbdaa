"""The first service of the manual, in its correct form. A benchmark copies examples/servers/kv.py beside this file."""

from kv import ask

from upheld import Service

SERVICE = Service.from_command("python kv.py {port} {peers} --sync", ask, actions="get,put")
