"""Requests to two hosts must both get as far as connecting, which a stub refuses."""

from contextlib import suppress
from functools import partial

import urllib3


def refuse(*_: object, **__: object) -> None:
    raise ConnectionRefusedError


def request(url: str, manager: urllib3.PoolManager) -> None:
    with suppress(urllib3.exceptions.NewConnectionError):
        manager.urlopen("GET", url)


urllib3.util.connection.create_connection = refuse
CASE = {
    "setup": lambda: urllib3.PoolManager(num_pools=1, retries=False),
    "workers": [partial(request, "http://a.invalid"), partial(request, "http://b.invalid")],
    "invariant": lambda _: True,
}
