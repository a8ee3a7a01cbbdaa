"""The usual servers and workers run unedited, and a substitute shares no more globals than their processes do."""

import json
from contextlib import closing

import pytest

from upheld import SimulatedCluster

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]

FILES = {
    "work.py": """
import os, sys, threading, time
from urllib.request import urlopen

done = []
if "THREAD" in os.environ:
    threading.Thread(target=time.sleep, args=(99,), daemon=True).start()

def report():
    '''Tell the stand-in how often this process has been here, and whether it has source lines.'''
    done.append(1)
    urlopen(f"https://audit.test/{len(done)}/{'upheld.harness' in sys.modules}", b"").read()
    time.sleep(1)
""",
    "web.py": """
from flask import Flask
from work import report

app = Flask(__name__)
app.get("/")(lambda: report() or "")

async def asgi(scope, receive, send):
    report()
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body"})
""",
    "tasks.py": """
from celery import Celery
import work

app = Celery(broker="redis://broker")
report = app.task(work.report, name="report")
""",
    "settings.py": "import work\nREDIS_URL = 'redis://broker'",
    "own_worker.py": """
import redis, rq, work
rq.Worker(["default"], connection=redis.Redis("broker")).work()
""",
    "launched.py": """
from urllib.request import urlopen
from upheld import Service

def ask(call):
    if call.key == "celery":
        __import__("tasks").report.delay()
    elif call.key == "rq":
        __import__("rq").Queue(connection=__import__("redis").Redis("broker")).enqueue("work.report")
    elif call.key == "http":
        urlopen("http://app:8000/").read()
    elif call.key == "audit":
        return urlopen("http://audit.test/").read().decode().split()

seen = []

def audit(request):
    seen.extend([request.path] * (request.method == "POST"))
    return " ".join(seen)

SERVICE = Service.from_compose(
    "compose.yaml", ask, replace={"audit.test": audit}, targets="app", always=lambda run: None, time_scale=1
)
""",
}
IN_ONE_PROCESS = ["/1/True", "/2/True"]
GUNICORN = "gunicorn -b 0.0.0.0:8000 web:app"


@pytest.mark.parametrize(
    ("command", "protocol", "expected"),
    [
        (f"{GUNICORN} --user nobody-here --worker-tmp-dir /dev/shm --reload", "http", IN_ONE_PROCESS),
        (f"{GUNICORN} --max-requests 1", "http", ["/1/False", "/1/False"]),
        (f"THREAD=1 {GUNICORN} --preload", "http", ["/1/False", "/2/False"]),
        ("uvicorn --host 0.0.0.0 --lifespan off --reload web:asgi", "http", IN_ONE_PROCESS),
        ("flask --app web run --debug --host 0.0.0.0 --port 8000", "http", IN_ONE_PROCESS),
        ("waitress-serve --port 8000 web:app", "http", IN_ONE_PROCESS),
        ("celery -A tasks worker -c 1", "celery", IN_ONE_PROCESS),
        ("celery -A tasks worker", "celery", ["/1/False", "/1/False"]),
        ("rq worker -c settings", "rq", ["/1/False", "/1/False"]),
        ("rq worker -c settings -w rq.SimpleWorker", "rq", IN_ONE_PROCESS),
        ("python own_worker.py", "rq", ["/1/False", "/1/False"]),
    ],
)
def test_a_launcher(tmp_path, command, protocol, expected):
    app = {"image": "python", "working_dir": "/app", "volumes": [".:/app"], "depends_on": ["broker"]}
    app |= {"command": ["sh", "-c", f"true && {command}"], "expose": [8000] * (protocol == "http")}
    compose = json.dumps({"services": {"app": app, "broker": {"image": "redis"}}})
    for name, text in {**FILES, "compose.yaml": compose}.items():
        (tmp_path / name).write_text(text)
    with closing(SimulatedCluster(str(tmp_path / "launched.py"))) as cluster:
        cluster.sleep(3)
        for _ in range(2):
            cluster.call("call", protocol, 1)
        cluster.sleep(4)
        assert list(cluster.call("call", "audit", 2)) == expected
