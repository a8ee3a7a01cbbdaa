"""A refresh token that two racing requests can both use. Two servers on n2 and n3 keep the tokens in Redis on n1.

Start a server as `python refresh_token.py PORT REDIS_ADDRESS VERSION`.
"""

import sys
from typing import Any

from common import REDIS, connect, request, serve

from upheld import Service


def log_in(user: str) -> str:
    token = f"token-of-{user}"
    redis.set(token, user)
    return token


def refresh(token: str) -> bool:
    """Use up a token, and return whether it was still valid."""
    if version == "buggy":
        # Bug: another request can pass this check before the token is deleted.
        is_valid = bool(redis.exists(token))
        redis.delete(token)
        return is_valid
    return bool(redis.delete(token))


def get_token(call: Any, server: Any) -> str:
    return request(server, "log_in", call.key)


def ask(call: Any, server: Any) -> bool:
    return request(server, "refresh", call.shared)


def tokens_are_used_once(run: Any) -> None:
    used = [call.shared for call in run.calls if call.result]
    for token in used:
        assert used.count(token) == 1, f"the token {token} was refreshed twice"


def describe(version: str) -> Service:
    commands = {"n1": REDIS, "*": f"python refresh_token.py {{port}} {{n1.address}} {version}"}
    return Service.from_command(
        commands,
        ask,
        shared=get_token,
        actions="refresh",
        targets="n2,n3",
        infrastructure="n1",
        always=tokens_are_used_once,
    )


BUGGY = describe("buggy")
CORRECTED = describe("corrected")

if __name__ == "__main__":
    port, redis_address, version = sys.argv[1:]
    redis = connect(redis_address)
    serve(port, log_in, refresh)
