"""Which values are secret, and in which spellings they are masked."""

import base64
import json
import os
import sys
from urllib.parse import quote

import pytest
from markupsafe import escape

from upheld.histories import secret_values
from upheld.histories.masking import current_masker, redact, restore

SECRET = "made-up/7731'\"<é>\\value"


@pytest.fixture(autouse=True)
def no_secrets(monkeypatch):
    monkeypatch.setattr(os, "environ", {})
    monkeypatch.setattr(sys, "argv", ["upheld"])
    monkeypatch.setattr(secret_values, "_in_commands", [])
    monkeypatch.setattr(secret_values, "_on_machines", {})


@pytest.mark.parametrize(
    ("variable", "text", "expected"),
    [
        ("API_TOKEN=abc-12345", "a abc-12345 b", "a ***$API_TOKEN*** b"),
        ("PGPASSWORD=postgres", "postgres://postgres:postgres@h", "postgres://postgres:***$PGPASSWORD***@h"),
        ("PGPASSWORD=postgres", "postgres PGPASSWORD=postgres", "postgres PGPASSWORD=***$PGPASSWORD***"),
        ("USE_TOKEN=1", '{"USE_TOKEN":1,"b":"1","USE_TOKEN":"1"}', '{"USE_TOKEN":1,"b":"1","USE_TOKEN":"***$USE_TOKEN***"}'),
        ("API_TOKEN=123456789", "time=123456789", None),
        ("TOKENIZERS_PARALLELISM=false", "TOKENIZERS_PARALLELISM=false", None),
        ("TOKEN_FILE=/run/no/token", "/run/no/token", None),
        (f"APP_CREDENTIALS={sys.executable}", sys.executable, None),
        ("DATABASE_URL=mysql://u:pw-12345@h/d", "bad pw-12345", "bad ***$DATABASE_URL.1***"),
        ("A=b", "amqp://u:pw@h http://h:80?to=a@b", "amqp://u:***@h http://h:80?to=a@b"),
        ("API_TOKEN=abc-12345-67890-xyz", "'abc-12345-6'… or ...45-67890-xyz", "'***'… or ...***"),
        ("API_TOKEN=abc-12345-67890-xyz", '"abc-12345 ... 67890-xyz"', '"*** ... ***"'),
        ("OPENAI_API_KEY_2=abc-12345", "abc-12345", "***$OPENAI_API_KEY_2***"),
        ("DB_PASSWORD2=abc-12345", "abc-12345", "***$DB_PASSWORD2***"),
        ("SSH_KEY=first-line-1\nsecond-line-2", "second-line-2", "***$SSH_KEY.line2***"),
    ],
)  # fmt: skip
def test_what_is_redacted(variable, text, expected):
    name, _, os.environ[name] = variable.partition("=")
    assert redact(text) == (expected or text)


@pytest.mark.parametrize(
    ("command", "passwords"),
    [
        ("redis-server --requirepass 'a b' --port 1", ["a b"]),
        (["server", "--db-password", "a b"], ["a b"]),
        ("PGPASSWORD=x psql postgres://h/d?password=y&z=1", ["x", "y"]),
        ("server --pass x --bypass y --proxy-pass z", ["x"]),
        ("server --token abc-12345", ["abc-12345"]),
        ("ring --token 3 --password-file x --no-password db --password $X", []),
        ("ALLOW_EMPTY_PASSWORD=yes server --password {port}", []),
    ],
)
def test_the_passwords_of_a_command(command, passwords):
    secret_values.note_command(command)
    assert list(secret_values.find_secrets().values()) == passwords


@pytest.mark.parametrize("spell", [str, repr, json.dumps, quote, escape, lambda text: json.dumps(repr(text))])
def test_escaping_does_not_hide_a_secret(spell):
    os.environ["API_TOKEN"] = SECRET
    assert "7731" not in redact(str(spell(SECRET)))


def test_masked_values_stay_different_and_are_restored():
    os.environ.update(A_TOKEN=SECRET, B_TOKEN=SECRET + "2")
    encoded = [base64.b64encode(b"x" * offset + SECRET.encode()).decode() for offset in range(3)]
    values = [SECRET, SECRET + "2", quote(SECRET), json.dumps(SECRET), *encoded]
    masked = current_masker().mask(json.dumps(values).encode())
    assert len({each for each in json.loads(masked) if "***$" in each}) == len(values)
    assert json.loads(restore(masked)) == values


def test_each_value_that_a_machine_gave_to_a_variable_is_masked(monkeypatch):
    monkeypatch.setattr(secret_values, "_on_machines", {})
    secret_values.note_variable("API_TOKEN", "first-7731")
    secret_values.note_variable("API_TOKEN", "second-7731")
    assert redact("first-7731 second-7731") == "***$API_TOKEN*** ***$API_TOKEN.value2***"


def test_a_payload_keeps_its_length():
    os.environ["API_TOKEN"] = "abc-12345-67890-xyz"
    payloads = [b"\xff<abc-12345-67890-xyz>", b"<abc-12345-", b"67890-xyz>"]
    content = json.dumps([base64.b64encode(each).decode() for each in payloads]).encode()
    redacted = map(base64.b64decode, json.loads(current_masker().redact_payloads(content)))
    assert list(redacted) == [b"\xff<***$API_TOKEN******>", b"<**********", b"*********>"]


def test_equal_strings_of_a_history_stay_equal():
    os.environ["DB_PASSWORD"] = "secret"
    masked = current_masker().mask(b'[["password","secret"],"secret","password=secret"]')
    assert masked == b'[["password","secret"],"secret","password=***$DB_PASSWORD***"]'
