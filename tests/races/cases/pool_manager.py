from urllib3 import PoolManager


def refuse(*arguments, **options):
    raise ConnectionRefusedError


def test_requests(stress, monkeypatch):
    monkeypatch.setattr("urllib3.util.connection.create_connection", refuse)
    arguments = {"method": ["GET"], "url": ["http://a.invalid", "http://b.invalid"]}
    stress(lambda: PoolManager(num_pools=1, retries=False), methods=["urlopen"], arguments=arguments)
