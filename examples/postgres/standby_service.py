"""A PostgreSQL primary on n1, and a streaming standby on n2, without failover.

The standby rejects writes. Its reads can be stale, and with synchronous replication it can show a write before the
primary does. Neither is a bug, because PostgreSQL does not promise that the two agree at each moment.
"""

from pathlib import Path

from postgres_service import ask, execute, setup
from psycopg.errors import ReadOnlySqlTransaction

from upheld import Service

# The image has no setting for a standby, so these scripts start the servers.
BIN = max(Path("/usr/lib/postgresql").glob("*/bin"), default="/usr/bin")
START = f"""
test -d data || {BIN}/initdb -D data -U postgres --encoding UTF8 --no-sync  # the simulator sets no locale
echo 'host all,replication all all trust' > data/pg_hba.conf  # clients do not come from 127.0.0.1
rm -f data/postmaster.pid  # a crash can leave it empty, and PostgreSQL then refuses to start
exec {BIN}/postgres -D data -h {{host}} -p {{port}} -k '' -c recovery_init_sync_method=syncfs"""  # for cheap restarts
COPY_PRIMARY = f"""
until test -d data; do
    {BIN}/pg_basebackup -D data -U postgres -h {{n1.host}} -p {{n1.port}} -R --no-sync --checkpoint fast || sleep 0.5
done"""
WAIT_FOR_STANDBY = "-c synchronous_standby_names='*'"


def describe(settings: str, targets: str) -> Service:
    """Describe the cluster with these settings of the primary. The clients contact only the `targets`."""
    commands = {"n1": ["sh", "-c", f"{START} {settings}"], "n2": ["sh", "-c", COPY_PRIMARY + START]}
    return Service.from_command(
        commands,
        ask,
        targets=targets,
        actions="get,put",
        definite=ReadOnlySqlTransaction,
        ready=lambda server: execute(server, "SELECT true"),
        setup=setup,
        prepare_once=True,
        time_scale=1,
    )


ASYNC_PRIMARY = describe("", targets="n1")
ASYNC_BOTH = describe("", targets="n1,n2")
SYNC_PRIMARY = describe(WAIT_FOR_STANDBY, targets="n1")
SYNC_BOTH = describe(WAIT_FOR_STANDBY, targets="n1,n2")
