"""Web servers that console scripts start."""

import httpx

from upheld import Service


def ask(_, server):
    httpx.post("https://stripe.test/v1/charges", json={"by": "client"}).raise_for_status()
    return httpx.post(f"http://{server.host}:{server.port}/").json()


def has_no_answer(run):
    answers = [call.result for call in run.calls if call.ok]
    senders = sorted({each.json["by"] for each in run.requests("stripe.test")})
    assert not answers, f"{answers[0]} after {senders}"


def describe(command):
    commands = {"web": command, "stripe.test": lambda request: request.json}
    return Service.from_command(commands, ask, always=has_no_answer, faults="calm", time_scale=1)


FLASK = describe("flask --app flask_app run --port {port}")
UVICORN = describe("uvicorn asgi_app:app --port {port}")

FLASK_DEBUG = describe("flask --app flask_app run --port {port} --debug")
UVICORN_RELOAD = describe("uvicorn asgi_app:app --port {port} --reload")
UVICORN_WORKERS = describe("uvicorn asgi_app:app --port {port} --workers 2")
GUNICORN = describe("gunicorn flask_app:app --bind :{port}")
