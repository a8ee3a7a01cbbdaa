from contextlib import suppress
from unittest.mock import Mock

from urllib3 import PoolManager, exceptions


class Client(PoolManager):
    def ping(self, host: str):
        with suppress(exceptions.NewConnectionError):
            self.urlopen("GET", f"http://{host}.invalid", retries=False)


def test_requests(stress, monkeypatch):
    monkeypatch.setattr("urllib3.util.connection.create_connection", Mock(side_effect=ConnectionRefusedError))
    stress(lambda: Client(num_pools=1), methods=["ping"], runs=200)
