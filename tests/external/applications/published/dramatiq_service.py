from dramatiq_app import send_mail

from upheld import Service


def ask(call, server):
    send_mail.send(call.argument)


def worker_recovers(run):
    late = [call for call in run.calls if call.ok and call.start > run.faults_ended]
    assert not late or run.printed(f"sent {late[-1].argument}"), "the worker sends no more mail"


WORKER = "python -m dramatiq dramatiq_app --processes 1 --threads 1"
SERVICE = Service.from_command(
    {"n1": "redis-server --protected-mode no --hz 1", "n2": WORKER}, ask,
    addresses={"localhost:6379": "n1"}, targets="n1", infrastructure="n1", as_executable="n2",
    faults="reset", time_scale=2, eventually=worker_recovers,
)  # fmt: skip
