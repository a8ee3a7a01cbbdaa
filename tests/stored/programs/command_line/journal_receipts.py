"""The server in journal_server.py, as an application that must keep every value which it has accepted."""

from journal_server import send

from upheld import Service


def record(call, server):
    send((server.host, server.port), ["put", f"receipt{call.argument}", call.argument])


def every_receipt_is_kept(run):
    for call in run.calls:
        if call.ok:
            kept = send(("db", 7000), ["get", f"receipt{call.argument}", None])
            assert kept == call.argument, f"receipt {call.argument} was accepted, but is lost"


SERVICE = Service.from_command(
    "python journal_server.py {number} {host}:7000 db:7000",
    record,
    port=7000,
    addresses={"db:7000": "n1"},
    nodes=1,
    eventually=every_receipt_is_kept,
    time_scale=0.1,
)
