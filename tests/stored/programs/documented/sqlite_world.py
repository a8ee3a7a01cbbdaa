import sqlite3
from contextlib import closing
from pathlib import Path

from upheld import check_linearizability, parse
from upheld.harness.campaigns.store import Store
from upheld.harness.world import World, register_world


class SqliteWorld(World):
    name = "sqlite"
    faults = ()

    def run(self, plan):
        with closing(sqlite3.connect(":memory:")) as database:
            database.executescript(f"CREATE TABLE t (x); INSERT INTO t VALUES (1); {plan}")
            (value,) = database.execute("SELECT x FROM t").fetchone()
        history = parse(f"0 invoke write 1\n0 ok write\n0 invoke read\n0 ok read {value}")
        return plan, check_linearizability(history, "register")

    @classmethod
    def save(cls, checked, store, name):
        plan, _ = checked
        return Store(store).write("sqlite", name, {"plan.sql": plan.encode()}, world=cls.name, plan_file="plan.sql")

    @classmethod
    def replay(cls, path, options):
        _, verdict = cls().run(path.read_text())
        return verdict


register_world(SqliteWorld)

if __name__ == "__main__":
    SqliteWorld.save(SqliteWorld().run("UPDATE t SET x = 2"), Path("runs"), "overwritten")
