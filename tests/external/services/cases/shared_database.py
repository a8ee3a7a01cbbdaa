"""A threaded server whose counter is in SQLite. Without a transaction, two additions can overlap."""

import sqlite3
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

from upheld import Service


def start(machine):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            with closing(sqlite3.connect("counter")) as database:
                database.execute(machine.settings["begin"])
                (total,) = database.execute("pragma user_version").fetchone()
                database.execute(f"pragma user_version = {total + int(self.path[1:])}")
                database.commit()
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"%d" % total)

    ThreadingHTTPServer(("", 80), Handler).serve_forever()


def perform(machine, call):
    total = int(urlopen(f"http://n1/{call.argument or 0}").read())
    return total if call.action == "read" else None


SERVICE = Service(start, perform, model="counter", nodes=1, faults=(), settings={"begin": "begin immediate"})
NO_TRANSACTION = Service(start, perform, model="counter", nodes=1, faults=(), settings={"begin": ""})
