from celery_app import send_mail

from upheld import Service


def ask(call, server):
    send_mail.delay(call.argument)


def worker_recovers(run):
    late = [call for call in run.calls if call.ok and call.start > run.faults_ended]
    assert not late or run.printed(f"sent {late[-1].argument}"), "the worker sends no more mail"


WORKER = "python -m celery --app celery_app worker --pool solo"
SERVICE = Service.from_command(
    {"n1": "redis-server --protected-mode no --hz 1", "n2": WORKER}, ask,
    addresses={"localhost:6379": "n1"}, targets="n1", infrastructure="n1",
    faults="reset", time_scale=2, eventually=worker_recovers,
)  # fmt: skip
