from huey_app import send_mail

from upheld import Service


def ask(call, server):
    send_mail(call.argument)


def every_mail_is_sent(run):
    for call in run.calls:
        assert not call.ok or run.printed(f"sent {call.argument}"), f"mail {call.argument} was accepted, but never sent"


REDIS, WORKER = "redis-server --protected-mode no --hz 1", "python -m huey.bin.huey_consumer huey_app.huey"
OPTIONS = {"addresses": {"localhost:6379": "n1"}, "targets": "n1", "infrastructure": "n1", "faults": "restart"}
OPTIONS |= {"eventually": every_mail_is_sent, "time_scale": 2}
DEFAULT = Service.from_command({"n1": REDIS, "n2": WORKER}, ask, **OPTIONS)
GRACEFUL = Service.from_command({"n1": REDIS, "n2": f"{WORKER} --graceful-signal TERM"}, ask, **OPTIONS)
