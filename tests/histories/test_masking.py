"""Which values are secret, and in which spellings they are masked."""

import base64
import json
import os
import re
import sys
import time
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
    monkeypatch.setattr(secret_values, "_names", set())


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
        ("STRIPE_KEY=sk_test_4eC39HqLyj", "sk_test_4eC39HqLyj", "***$STRIPE_KEY***"),
        ("SIGNING_KEY=correct-horse", "correct-horse", "***$SIGNING_KEY***"),
        ("ROUTING_KEY=orders.created", "ROUTING_KEY=orders.created", None),
        ("JWT_KEY=correct-horse-battery", "correct-horse-battery", "***$JWT_KEY***"),
        ("ROUTING_KEY=notifications.created", "notifications.created", None),
        ("WEBHOOK_URL=http://app:8000/notifications", "INSERT INTO notifications", None),
        ("LEADER_KEY=service/leader", "GET service/leader", None),
        ("CACHE_KEY=shop:cart:v2", "GET shop:cart:v2", None),
        ("TOKEN_ISSUER=auth.example.com", "http://auth.example.com", None),
        ("DSN=app:p&w-7731@tcp(db:3306)/shop", "bad p&w-7731", "bad ***$DSN.1***"),
        ("DSN=Server=db;Password=pw-77310;Database=shop", "bad pw-77310", "bad ***$DSN.2***"),
        ("ALERTS=https://hooks.example/in/Zq81xKp4Tt07", "POST /in/Zq81xKp4Tt07", "POST /in/***$ALERTS.1***"),
        ("WEBHOOK_URL=https://chat.example/Zq81xKp4Tt07", "POST /Zq81xKp4Tt07", "POST /***$WEBHOOK_URL.1***"),
        ("WEBHOOK_URL=http://shop/webhooks/payment-succeeded", "POST /webhooks/payment-succeeded", None),
        ("DB_PASSWORD=marmalade", "AUTH marmalade; GET marmalade", "AUTH ***$DB_PASSWORD***; GET marmalade"),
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
        (["redis-cli", "-h", "db", "-a", "a b", "ping"], ["a b"]),
        (["sh", "-c", "redis-cli -a 'pw' ping"], ["pw"]),
        ("mysqladmin ping -uroot -ppw", ["pw"]),
        ("node -store mysql -peers a,b", []),
        (["node", "-store", "mysql", "-peers", "a,b"], []),
        (["minio", "--secret-key", "word"], ["word"]),
        (["node", "--dsn", "app:pw@tcp(db:3306)/shop"], ["pw"]),
        ("redis-cli ping; ls -a x; mysql -p shop; mysql -P3306; redis-cli -a $X", []),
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


def resp(*words):
    return f"*{len(words)}\r\n" + "".join(f"${len(word.strip('«»'))}\r\n{word}\r\n" for word in words)


def http(header):
    return f"GET / HTTP/1.1\r\nHost: a\r\n{header}\r\nAccept: */*\r\n\r\n"


# What stands between « and » is a credential. Everything else must stay.
MESSAGES = [
    http("Authorization: Bearer «word»"),
    http("authorization: «made-up-7731»"),
    http('Proxy-Authorization: Digest «username="a", response="7731"»'),
    http("X-API-Key: «word»"),
    http("X-Vault-Token: «word»"),
    http("X-Consul-Token: «7731abc7-7731abc7»"),
    http("X-Page-Token: 12"),
    http("X-Auth-Key: «word»"),
    http("Cookie: theme=«dark; session=7731»"),
    http("Set-Cookie: session=«7731»; Path=/"),
    http("Idempotency-Key: order-7731-0001"),
    http("X-Fencing-Token: 7731773177"),
    "POST /token HTTP/1.1\r\n\r\nclient_secret=«word»&scope=all",
    resp("AUTH", "«a word»") + resp("GET", "k"),
    resp("auth", "app", "«word»"),
    resp("HELLO", "3", "AUTH", "app", "«word»", "SETNAME", "worker"),
    resp("CONFIG", "SET", "requirepass", "«word»"),
    resp("ACL", "SETUSER", "app", "on", ">«word»", "<«old»", "+get"),
    "ACL SETUSER app on >«word» +get\r\n",
    resp("SET", "auth", "value") + resp("SET", "k", "AUTH me"),
    'POST / HTTP/1.1\r\n\r\n{"user": "app", "password": "«a \\"word»", "accessToken": "«word»"}',
    '{"key":"password","token":"7731abc7731","bypass":"cache","pass":2,"author":"me"}',
    "-NOAUTH Authentication required.\r\n",
    "Q\0\0\0\x28ALTER ROLE app PASSWORD '«it''s; a \"b\"»'\0",
]
TEXTS = [
    "amqp://app:«word»@mq/",
    "app:«w@rd»@tcp(db:3306)/shop",
    "app:«word»@db:5432/shop",
    "host=db user=app password=«word» dbname=shop",
    "host=db sslmode=require password=«word»",
    "password=«word» host=db",
    "HELLO 3 AUTH app «made-up-7731»",
    "Server=db;User Id=app;Password=«word»;Encrypt=no",
    "GET /v1?api_key=«word»&page=2&access_token=«word» HTTP/1.1",
    "GET /file?X-Amz-Signature=«7731abc7731»&token=«made-up-7731»",
    "GET /maps?key=«AIzaMadeUp7731MadeUp7731MadeUp7731xyz»",
    "POST /services/T0AB/B0CD/«madeUp7731» HTTP/1.1",
    "POST /api/webhooks/773177317731773177/«made-up» HTTP/1.1",
    "POST /bot7731:«made-up»/sendMessage HTTP/1.1",
    "sent {'Authorization': 'Bearer «made_up_7731»', 'X-Api-Key': '«made_up_7731»'}",
    "AUTH «made-up-7731»",
    "CREATE USER app WITH PASSWORD '«word»'",
    "CREATE USER app IDENTIFIED BY '«word»'",
    "redis-cli -h db -a «word» info | grep role",
    '["redis-cli", "-a", "«word»", "ping"]',
    "mysql -uroot -p«word» shop",
    "docker exec -it db mysql -p«word»; sudo -E mysql -p«word»; docker exec -it mysql mysql -p«word»",
    "sh -ec 'mysql -p«word»'",
    '["sh", "-ec", "mysql -p«word»"]',
    "sudo --preserve-env mysql -p«word7731»",
    "curl -s -u app:«word» http://api/",
    "minio --secret-key «made-up-7731» --api-key=«made-up-7731»",
    # Names, ordinary values, prose and source code.
    "POST /release?token=17&key=order-7731-0001&page_token=abc7731abc7731&is_secret=true",
    "POST /release?token=worker-1-12",
    "POST /webhooks/stripe/evt_7731abc7731abc",
    "redis:7@sha256:7731abc and owner:worker@host:7731",
    "AUTH failed. The option --password requires a value.",
    "HOME=/root PWD=/srv/shop LANG=C",
    "-store mysql -peers a,b",
    "node --store=mariadb -id 1 -peer-port=7; node -dir /data/mysql -peers a,b",
    '["node", "-store", "mysql", "-peers", "a,b"]',
    "ls -a folder; mysql --port 3306 -p shop",
    'HEADERS = {"Authorization": "Bearer " + os.environ["PAYMENTS_SK"], "X-Api-Key": api_key_7731}',
    "connect(host=host, password=password_7731)",
    "print('the password ' + word + ' is wrong')",
]


def spell_out(marked, hide):
    return marked.replace("«", "").replace("»", ""), re.sub("«([^»]*)»", lambda match: hide(match[1]), marked)


@pytest.mark.parametrize("marked", MESSAGES + TEXTS, ids=ascii)
def test_a_message_in_a_trace_loses_only_its_credentials(marked):
    message, expected = spell_out(marked, lambda value: "*" * len(value))
    line = json.dumps({"data": base64.b64encode(message.encode()).decode()}).encode()
    assert base64.b64decode(json.loads(current_masker().redact_payloads(line))["data"]).decode() == expected


@pytest.mark.parametrize("marked", TEXTS)
def test_a_text_loses_only_its_credentials(marked):
    text, expected = spell_out(marked, lambda _: "***")
    assert redact(text) == expected
    assert json.loads(redact(json.dumps([text, 1]))) == [expected, 1]


@pytest.mark.parametrize(
    "text",
    [
        "f\"/v1?api_key={key}\" and PASSWORD '%s' and redis-cli -a $PASSWORD",
        'sh -c \'x --password "$(run-this-7731)"; redis-cli -a "a;run-this"; a:`run-this`@tcp(\'',
        '["x --password ",773177317731,7731,"k",{"redis-cli -a":773177317731}]',
    ],
    ids=["placeholders", "code that a user must review", "the structure of JSON"],
)
def test_a_text_keeps(text):
    assert redact(text) == text


def test_a_plan_with_a_word_at_a_position_is_restored():
    command = ["redis-cli", "-a", "marmalade", "GET", "marmalade"]
    secret_values.note_command(command)
    masked = current_masker().mask(json.dumps(command).encode(), spans_strings=True)
    assert json.loads(masked) == ["redis-cli", "-a", "***$UPHELD_PASSWORD***", "GET", "marmalade"]
    assert json.loads(restore(masked)) == command


def test_a_password_does_not_garble_the_name_of_a_node():
    os.environ["DB_PASSWORD"] = "hello_shop"
    secret_values.note_names(["hello_shop_api"])
    assert redact("hello_shop_api uses pg://u:hello_shop@db") == "hello_shop_api uses pg://u:***$DB_PASSWORD***@db"


@pytest.mark.parametrize("reference", ["ROUTING_KEY", "ROUTING_KEY.value7"])
def test_a_reference_to_a_setting_is_restored(reference):
    secret_values.note_variable("ROUTING_KEY", "orders.created")
    assert restore(f'"POST /***${reference}***"'.encode()) == b'"POST /orders.created"'


@pytest.mark.slow
def test_redacting_takes_linear_time():
    """Ten times the text takes ten times as long. A search that starts again at each repetition takes a hundred."""

    def measure(text):
        started = time.process_time()
        current_masker().redact_payload(text.encode())
        return time.process_time() - started

    beginnings = ["a:", "://a:", "?", "-", "--", " ", "'", "\\", "\n", "\ncookie:", "\r\nAUTH ", "redis-cli ", "host="]
    hints = "@ password= token= key= auth authorization: cookie: -secret redis- mysql"
    for beginning in beginnings:
        short, long = (measure(f"{beginning * (size // len(beginning))} {hints}") for size in (5_000, 50_000))
        assert long < 30 * short + 0.5, beginning
