#!/usr/bin/env bash
# Starts PostgreSQL in the same stages as the official image. Unlike that image, it does not invent a name for an unknown user ID.
set -euo pipefail
[ "$(id -u)" != 0 ] || exec setpriv --reuid=postgres --regid=postgres --init-groups bash "$0"
: "${POSTGRES_PASSWORD:?set a password}"
user=${POSTGRES_USER:-postgres}
database=${POSTGRES_DB:-$user}
read -ra options <<<"${POSTGRES_INITDB_ARGS:-}"
initdb -U "$user" --pwfile <(echo "$POSTGRES_PASSWORD") "${options[@]}"
echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
# This temporary server passes a health check through its socket, but has no TCP port.
pg_ctl start -o "-c listen_addresses="
[ "$database" = postgres ] || createdb -U "$user" "$database"
pg_ctl stop
exec postgres -c 'listen_addresses=*'
