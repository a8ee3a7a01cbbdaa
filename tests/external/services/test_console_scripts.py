"""Console scripts run in the Python runtime, and common HTTP libraries reach a stand-in at its https:// URL."""

from pathlib import Path

import pytest

FOLDER = Path(__file__).resolve().parent / "web_programs"

pytestmark = pytest.mark.long


@pytest.fixture
def run(upheld):
    def run(name):
        result = upheld("run", f"{FOLDER / 'web_services.py'}:{name}", "--executor", "inline", "--runs", 2)
        return result.status, " ".join((result.out + result.err).split())

    return run


@pytest.mark.parametrize(
    ("name", "file", "message"),
    [
        ("FLASK", "flask_app.py", "{'by': 'requests'} after ['client', 'requests']"),
        ("UVICORN", "asgi_app.py", "{'by': 'httpx'} after ['aiohttp', 'client', 'httpx']"),
    ],
)
def test_a_server_starts_and_has_lines(run, name, file, message):
    line = 1 + (FOLDER / file).read_text().partition("# sends")[0].count("\n")
    status, text = run(name)
    assert status == 1, text
    assert message in text
    assert f"{file}:{line} POST /v1/charges" in text


@pytest.mark.parametrize("name", ["FLASK_DEBUG", "UVICORN_RELOAD", "UVICORN_WORKERS", "GUNICORN"])
def test_a_reloader_or_a_forking_server_gets_its_remedy(run, name):
    status, text = run(name)
    assert status == 2, text
    assert "no reloader" in text
    assert "as_executable" in text
