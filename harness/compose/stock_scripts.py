"""The shell scripts that do for a local program what the entrypoint of its image does.

They are passed as arguments, since a run must not depend on where upheld is installed. Each works on the folder that a
crash at any moment has left.
"""

from __future__ import annotations

from typing import Final

START_POSTGRES: Final = r"""set -eo pipefail
docker_process_sql() {
    psql -v ON_ERROR_STOP=1 --no-password --no-psqlrc --username "$POSTGRES_USER" --dbname "$POSTGRES_DB" "$@"
}

initialize() {
    for name in POSTGRES_USER POSTGRES_PASSWORD POSTGRES_DB POSTGRES_INITDB_ARGS; do
        file=${name}_FILE
        if [ -n "${!file}" ]; then export "$name=$(< "${!file}")"; fi
    done
    export POSTGRES_USER=${POSTGRES_USER:-postgres}
    export POSTGRES_DB=${POSTGRES_DB:-$POSTGRES_USER}
    export PGPASSWORD=${PGPASSWORD:-$POSTGRES_PASSWORD} PGHOST=/tmp PGHOSTADDR= PGPORT=5432

    echo "$POSTGRES_PASSWORD" > /tmp/password
    eval 'initdb --no-sync --username "$POSTGRES_USER" --pwfile /tmp/password' "$POSTGRES_INITDB_ARGS" > /dev/null
    rm /tmp/password
    echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
    method=${POSTGRES_HOST_AUTH_METHOD:-$(postgres -C password_encryption "$@")}
    echo "host all all all $method" >> "$PGDATA/pg_hba.conf"

    # Other nodes cannot reach this server, so none sees half of the schema.
    pg_ctl start --silent -w -o "$(printf '%q ' "$@" -h '' -k "$PGHOST" -p "$PGPORT" -c fsync=off)"
    if [ "$POSTGRES_DB" != postgres ]; then
        echo 'CREATE DATABASE :"name"' | docker_process_sql --dbname postgres --set name="$POSTGRES_DB"
    fi
    for file in /docker-entrypoint-initdb.d/*; do
        case $file in
            *.sh) if [ -x "$file" ]; then "$file"; else . "$file"; fi ;;
            *.sql) docker_process_sql -f "$file" ;;
            *.sql.gz) gzip -dc "$file" | docker_process_sql ;;
            *.sql.xz) xz -dc "$file" | docker_process_sql ;;
            *.sql.zst) zstd -dc "$file" | docker_process_sql ;;
        esac
    done
    pg_ctl stop --silent -w -m fast
}

# The image would continue with half of its schema after a crash, which is no fault of the application.
if [ -e ~/initializing ]; then
    find "$PGDATA" -mindepth 1 -delete
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    touch ~/initializing
    sync -f ~
    (initialize "$@")
    sync -f "$PGDATA"
    rm ~/initializing
    sync -f ~
fi

# A crash can leave this file empty, and PostgreSQL then refuses to start.
rm -f "$PGDATA/postmaster.pid"
postgres -k '' "$@" &
# The image's stop signal is SIGINT. After SIGTERM, PostgreSQL would wait for its clients to leave.
trap 'kill -INT $!' TERM INT
wait $! || wait $!
"""

START_SENTINEL: Final = r"""set -e
server=$1
configuration=$2
shift 2
# A Sentinel keeps its state in its configuration file, but nodes only read the project.
if [ ! -e /data/sentinel.state ]; then
    cat "$configuration" > /data/sentinel.new
    sync /data/sentinel.new
    mv /data/sentinel.new /data/sentinel.state
fi
exec "$server" /data/sentinel.state "$@"
"""
