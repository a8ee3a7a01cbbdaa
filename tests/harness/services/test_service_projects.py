"""A resolved compose project is part of the user's code. Compose is replaced with a function that gives its JSON."""

from __future__ import annotations

import json
import os
import shutil
from functools import partial
from pathlib import Path

import pytest

from upheld.claims.worlds import open_plan_registry
from upheld.harness.campaigns.executors import remote
from upheld.harness.campaigns.executors.contract import Job
from upheld.harness.campaigns.source import find_shell_variables, load_user_code
from upheld.harness.compose import reading
from upheld.harness.consent import ConsentError
from upheld.harness.plan import Expectation, Plan, read_plan, write_plan
from upheld.harness.world import ReplayOptions
from upheld.histories import secret_values
from upheld.histories.errors import UsageError
from upheld.histories.masking import redact
from upheld.usercode.derived import DERIVED
from upheld.usercode.loading import import_code

pytestmark = pytest.mark.linux("services need Linux")

TEST = """
from pathlib import Path
from upheld import Service

SERVICE = Service.from_compose("compose.yaml", always=lambda run: True)
OTHER = Service.from_compose("compose.yaml", eventually=lambda run: True)

def look(origin, seed):
    container = SERVICE.start.project.containers["api"]
    return container.environment["MODE"], Path(container.locate("/app/greeting.txt")).read_text()
"""
COMPOSE = """
services:
  api:
    image: python
    command: python /app/api.py $$HOME
    volumes: ["${PWD}/src:/app"]
    environment:
      - MODE=${SHOP_MODE:-calm}
      - DB_PASSWORD=${SHOP_WORD}
      - SHOP_DEBUG
"""


@pytest.fixture(autouse=True)
def _compose(monkeypatch):
    def ask_compose(files, _overrides):
        source = str(files[0].parent / "src")
        api = {
            "image": "python",
            "command": ["python", "/app/api.py"],
            "volumes": [{"type": "bind", "source": source, "target": "/app"}],
            "environment": {
                "MODE": os.environ.get("SHOP_MODE", "calm"),
                "DB_PASSWORD": os.environ.get("SHOP_WORD", ""),
                "SOURCE": source,
            },
        }
        return json.dumps({"services": {"api": api}})

    monkeypatch.setattr(reading, "ask_compose", ask_compose)
    monkeypatch.setattr(secret_values, "_on_machines", {})
    monkeypatch.delenv("COMPOSE_PROFILES", raising=False)
    yield
    DERIVED.clear()


def write_project(folder: Path, **files: str) -> str:
    """Write a project, and return the path of its test. The module's name is the same in every folder."""
    texts = {"shop-test.py": TEST, "compose.yaml": COMPOSE, "src/api.py": "", "src/greeting.txt": "hello", **files}
    for name, text in texts.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return str(folder.resolve() / "shop-test.py")


def test_the_digest_follows_the_project_and_not_its_place(tmp_path, monkeypatch):
    def digest(name: str, **files: str) -> str:
        return load_user_code([write_project(tmp_path / name, **files)]).digest

    original = digest("first")
    assert digest("some/other", **{"src/runs/shop/1/plan.json": '{"upheld":2}'}) == original
    assert digest("edited", **{"src/greeting.txt": "goodbye"}) != original
    assert digest("hidden", **{"src/.config/mode": "calm"}) != original
    assert digest("large", **{"src/table": "0" * (5 << 20)}) != original
    monkeypatch.setenv("SHOP_MODE", "wild")
    assert digest("wild") != original


def test_the_variables_that_compose_reads_are_saved_without_secrets(tmp_path, monkeypatch):
    monkeypatch.setenv("SHOP_MODE", "wild")
    monkeypatch.setenv("SHOP_WORD", "tr0ub4dor-3")
    assert find_shell_variables(write_project(tmp_path)) == {
        "COMPOSE_PROFILES": None,
        "SHOP_DEBUG": None,
        "SHOP_MODE": "wild",
        "SHOP_WORD": "***",
    }


@pytest.mark.slow
def test_a_replay_finds_its_secrets_in_the_project(tmp_path, monkeypatch):
    test = write_project(tmp_path / "shop", **{"node.env": "MAIL_TOKEN=made-up-7731\n"})
    monkeypatch.setenv("SHOP_WORD", "tr0ub4dor-3")
    plan = tmp_path / "plan.json"

    def replay(text):
        plan.write_bytes(write_plan(Plan(system="shop-test-service", module=f"{test}:SERVICE", workload=text)))
        open_plan_registry(plan, ReplayOptions(store=tmp_path))
        return read_plan(plan).workload

    assert replay("***$DB_PASSWORD*** ***$MAIL_TOKEN***") == "tr0ub4dor-3 made-up-7731"
    with pytest.raises(UsageError, match="set OTHER_TOKEN"):
        replay("***$OTHER_TOKEN***")


def test_a_refusal_quotes_no_secret(tmp_path, monkeypatch):
    check = {"test": ["CMD-SHELL", "probe made-up-7731 made-up-7732 | grep up"]}
    api = {"image": "python", "command": ["python"], "healthcheck": check, "environment": {"A_TOKEN": "made-up-7731"}}
    monkeypatch.setattr(reading, "ask_compose", lambda *_: json.dumps({"services": {"api": api}}))
    with pytest.raises(UsageError) as refusal:
        import_code(write_project(tmp_path, **{".env": "B_TOKEN=made-up-7732 # a comment\n"}))
    assert "probe ***$A_TOKEN*** ***$B_TOKEN*** | grep up" in redact(str(refusal.value))


@pytest.mark.slow
def test_a_replay_imports_the_test_with_the_saved_variables(tmp_path, monkeypatch):
    test = write_project(tmp_path / "shop")
    expect = Expectation(variables={"SHOP_MODE": "wild", "SHOP_WORD": "***"})
    plan = tmp_path / "runs" / "plan.json"
    plan.parent.mkdir()
    plan.write_bytes(write_plan(Plan(system="shop-test-service", module=f"{test}:SERVICE", expect=expect)))
    with pytest.raises(UsageError, match="set SHOP_WORD"):
        open_plan_registry(plan, ReplayOptions(store=tmp_path))
    monkeypatch.setenv("SHOP_WORD", "tr0ub4dor-3")
    with pytest.raises(ConsentError, match="SHOP_MODE='wild'"):
        open_plan_registry(plan, ReplayOptions(store=tmp_path, untrusted=plan))
    open_plan_registry(plan, ReplayOptions(store=tmp_path))
    assert import_code(test).look(test, 0) == ("wild", "hello")
    assert "SHOP_MODE" not in os.environ


@pytest.mark.slow
def test_another_computer_needs_no_files_compose_or_variables(tmp_path, monkeypatch):
    monkeypatch.setenv("SHOP_MODE", "wild")
    test = write_project(tmp_path / "shop", **{"remote_shop.py": TEST}).replace("shop-test", "remote_shop")
    work = partial(import_code(test).look, test)
    job, session = remote.pack(Job("look", work, [0]), remote.Session(memory_max=4 << 30, hang_s=120))
    shutil.rmtree(tmp_path / "shop")
    monkeypatch.delenv("SHOP_MODE")
    host = remote.Host()
    try:
        (result,) = host.run(job, session, "worker", str(tmp_path))
    finally:
        host.end(session.id)
    reply = remote.loads(result.result)
    assert reply.result == ("wild", "hello"), reply.traceback
