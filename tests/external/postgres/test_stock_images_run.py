"""The images `postgres` and `redis` honor their variables, commands and init scripts, and keep data after a crash."""

import gzip
from importlib import import_module
from pathlib import Path

import pytest

from upheld import SimulatedCluster

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]

COMPOSE = """
services:
  db:
    image: postgres
    command: -c config_file=/etc/postgresql.conf -c work_mem=5MB
    environment:
      POSTGRES_USER: clerk
      POSTGRES_PASSWORD: it's {port} $$5
      POSTGRES_DB: my-books
      POSTGRES_INITDB_ARGS: --data-checksums
      PGDATA: /var/lib/postgresql/data/pgdata
      PGPORT: 5433
    volumes: [rows:/var/lib/postgresql/data, ./init:/docker-entrypoint-initdb.d, ./pg.conf:/etc/postgresql.conf]
  cache:
    image: redis:7-alpine
    command: /etc/redis.conf --requirepass secret --port 6380
    volumes: [./redis.conf:/etc/redis.conf]
  sentinel:
    image: redis
    command: redis-sentinel /etc/sentinel.conf
    volumes: [./sentinel.conf:/etc/sentinel.conf]
    depends_on: [cache]
volumes:
  rows:
"""

SERVICE = """
import socket
import time

import psycopg

from upheld import Service


def ask(call):
    if not isinstance(call.argument, tuple):  # the probe for the start
        return None
    if call.key == "redis":
        address, line = call.argument
        with socket.create_connection(tuple(address)) as connection:
            connection.sendall(line.encode() + b"\\r\\n")
            time.sleep(0.5)  # until all of the reply is there
            return connection.recv(1000).decode().split()
    password, query = call.argument
    try:
        with psycopg.connect(host="db", port=5433, user="clerk", password=password, dbname="my-books") as connection:
            return connection.execute(query).fetchone()[0]
    except psycopg.OperationalError as error:
        return str(error)


SERVICE = Service.from_compose("compose.yaml", ask, targets="db", actions="get,put", infrastructure=(), time_scale=1)
"""

FILES = {
    "compose.yaml": COMPOSE,
    "stock_service.py": SERVICE,
    "pg.conf": "listen_addresses = '*'\nmax_connections = 17\n",
    "redis.conf": "appendonly yes\nappendfsync always\npidfile /var/run/redis.pid\n",
    "sentinel.conf": "sentinel resolve-hostnames yes\nsentinel monitor main cache 6380 1\n",
    "init/1.sql": "CREATE TABLE steps (name text); INSERT INTO steps VALUES ('sql');",
    "init/3.sh": """psql -U "$POSTGRES_USER" "$POSTGRES_DB" <<END\nINSERT INTO steps VALUES ('sourced')\nEND\n""",
    "init/4.sh": """#!/bin/sh\npsql -U clerk -d my-books -c "INSERT INTO steps VALUES ('executed')"\n""",
    "init/README": "This is ignored.",
}


def test_the_servers_behave_as_their_images(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("init").mkdir()
    for name, text in FILES.items():
        Path(name).write_text(text)
    Path("init/2.sql.gz").write_bytes(gzip.compress(b"INSERT INTO steps VALUES ('gz');"))
    Path("init/4.sh").chmod(0o755)
    monkeypatch.syspath_prepend(tmp_path)

    with SimulatedCluster(import_module("stock_service").SERVICE) as cluster:

        def query(text, password="it's {port} $5"):
            return cluster.call("put", "sql", [password, text])

        def send(line, address=("cache", 6380)):
            return cluster.call("put", "redis", [address, line])

        assert "password authentication failed" in query("SELECT 1", password="wrong")
        settings = [query(f"SHOW {name}") for name in ("work_mem", "max_connections", "data_checksums")]
        assert settings == ["5MB", "17", "on"]
        assert query("INSERT INTO steps VALUES ('client') RETURNING name") == "client"
        assert "-NOAUTH" in send("GET x")
        assert send("AUTH secret\r\nSET x kept") == ["+OK"] * 2

        for node in ("db", "cache", "sentinel"):
            cluster.crash(node)
            cluster.restart(node)
        cluster.sleep(5)
        assert query("SELECT string_agg(name, ' ') FROM steps") == "sql gz sourced executed client"
        assert "kept" in send("AUTH secret\r\nGET x")
        assert "6380" in send("SENTINEL get-master-addr-by-name main", ("sentinel", 26379))
