"""A PostgreSQL primary on n1, and a streaming standby on n2, without failover.

The standby rejects writes. Its reads can be stale, and with synchronous replication it can show a write before the
primary does. Neither is a bug, because PostgreSQL does not promise that the two agree at each moment.
"""

from postgres_service import BIN, KV_OPTIONS, START, ask
from psycopg.errors import ReadOnlySqlTransaction

from upheld import Service

COPY_PRIMARY = f"""
until test -d data; do
    {BIN}/pg_basebackup -D data -U postgres -h {{n1.host}} -p {{n1.port}} -R --no-sync --checkpoint fast || sleep 0.5
done"""
WAIT_FOR_STANDBY = "-c synchronous_standby_names='*'"


def describe(settings: str, targets: str) -> Service:
    """Describe the cluster with these settings of the primary. The clients contact only the `targets`."""
    commands = {"n1": ["sh", "-c", f"{START} {settings}"], "n2": ["sh", "-c", COPY_PRIMARY + START]}
    return Service.from_command(commands, ask, targets=targets, definite=ReadOnlySqlTransaction, **KV_OPTIONS)


ASYNC_PRIMARY = describe("", targets="n1")
ASYNC_BOTH = describe("", targets="n1,n2")
SYNC_PRIMARY = describe(WAIT_FOR_STANDBY, targets="n1")
SYNC_BOTH = describe(WAIT_FOR_STANDBY, targets="n1,n2")
