"""Functions that stand in for outside HTTP services."""

from pathlib import Path

import pytest

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

FILE = Path(__file__).resolve().parent / "programs" / "stand_ins" / "payments.py"


@pytest.fixture
def run(upheld):
    def run(name, *options):
        result = upheld("run", f"{FILE}:{name}", "--executor", "inline", *options)
        return result.status, " ".join((result.out + result.err).split())

    return run


@pytest.mark.long
def test_a_charge_that_is_repeated_after_a_lost_reply_is_found(run):
    status, text = run("RETRIES")
    assert status == 1, text
    assert "POST /v1/charges" in text
    assert "checkout.py:14" in text


@pytest.mark.long
def test_an_idempotent_charge_is_upheld(run):
    status, text = run("IDEMPOTENT", "--runs", 20)
    assert status == 0, text


@pytest.mark.parametrize(
    ("name", "status", "expected"),
    [
        ("PROTOCOL", 0, "2 conclusive runs"),
        ("UNUSED", 3, "this stand-in got no request: stripe"),
        ("ASSERTS", 1, "payments.py:80"),
        ("RAISES", 2, "the stand-in <lambda> raised KeyError for POST /v1/charges: 'amount'"),
        ("RETURNS_A_SET", 2, "returned {1} for POST /v1/charges; return a JSON value"),
        ("MISSPELLED", 2, "there is no stand-in 'stripe.tset'"),
        ("OTHER_TLS", 2, "a TLS handshake cannot be simulated"),
    ],
)
def test_verdicts(run, name, status, expected):
    actual, text = run(name, "--runs", 2, "-k", "--no-shrink", "--accept", "unreached-assertions")
    assert (actual, expected in text) == (status, True), text
