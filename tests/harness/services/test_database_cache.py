"""The cache of the first folders of stock databases."""

import os
import stat

import pytest

from upheld.harness.commands.containers import Container, Mount
from upheld.harness.services.disks.folders import SavedName
from upheld.harness.services.plans import database_cache
from upheld.harness.services.plans.database_cache import CacheEntry, DatabaseFolders
from upheld.harness.services.versions import digest_file

pytestmark = pytest.mark.linux("runs only with simulated services")

PASSWORD = "Tr0ub4dor-and-3"


@pytest.fixture
def cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "init.sql").write_text("CREATE TABLE a ()")
    (tmp_path / "initdb").write_text("1")
    return tmp_path / "cache/upheld/databases"


def entry(root, password=PASSWORD, words=("postgres",)):
    mounts = (Mount("/docker-entrypoint-initdb.d/init.sql", str(root / "init.sql")),)
    container = Container(words=words, environment={"POSTGRES_PASSWORD": password}, mounts=mounts)
    return CacheEntry("db", container, {"bash": "1"}, root)


def folders(root):
    name = SavedName("db/rows", stat.S_IFREG | 0o600, 1, first_path="db/rows", digest=b"d", size=99)
    return DatabaseFolders([name], {b"d": PASSWORD.encode()}, {str(root / "initdb"): digest_file(root / "initdb")})


def test_an_entry_is_private_and_has_no_password_in_clear(tmp_path, cache):
    entry(tmp_path).save(folders(tmp_path))
    (file,) = cache.iterdir()
    assert entry(tmp_path).load() == folders(tmp_path)
    assert PASSWORD.encode() not in file.read_bytes()
    assert [stat.S_IMODE(each.stat().st_mode) for each in (cache, file)] == [0o700, 0o600]


@pytest.mark.parametrize("changed", ["password", "words", "init.sql", "initdb"])
def test_any_change_needs_another_entry(tmp_path, cache, changed):
    entry(tmp_path).save(folders(tmp_path))
    options = {"password": {"password": "other"}, "words": {"words": ("postgres", "-F")}}.get(changed, {})
    if not options:
        (tmp_path / changed).write_text("changed")
    assert entry(tmp_path, **options).load() is None


def test_no_damage_goes_unnoticed(tmp_path, cache):
    entry(tmp_path).save(folders(tmp_path))
    (file,) = cache.iterdir()
    whole = file.read_bytes()
    flipped = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :] for at in range(0, len(whole), 7)]
    for content in (b"", whole[:-1], *flipped):
        file.write_bytes(content)
        assert entry(tmp_path).load() is None


def test_the_entries_that_were_used_last_stay(tmp_path, cache, monkeypatch):
    for password in "ab":
        entry(tmp_path, password).save(folders(tmp_path))
    for file in cache.iterdir():
        os.utime(file, (0, file.stat().st_mtime - 60))
    monkeypatch.setattr(database_cache, "BYTES_MAX", 2.5 * file.stat().st_size)
    entry(tmp_path, "a").load()
    entry(tmp_path, "c").save(folders(tmp_path))
    assert [entry(tmp_path, each).load() is not None for each in "abc"] == [True, False, True]


def test_a_cache_that_cannot_be_written_is_no_error(tmp_path, cache):
    (tmp_path / "cache").touch()
    entry(tmp_path).save(folders(tmp_path))
    assert entry(tmp_path).load() is None
