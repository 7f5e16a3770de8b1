#!/bin/sh -e
# The entry point of the PostgreSQL stand-ins. Like the official one, it creates a superuser with POSTGRES_PASSWORD.
case $1 in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  echo "This stand-in cannot run the server as root. Set runAsUser: 999." >&2
  exit 1
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  echo "${POSTGRES_PASSWORD:?}" > /tmp/password
  initdb --no-sync --encoding=UTF8 --username=postgres --pwfile=/tmp/password
  echo "host all all all scram-sha-256" >> "$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
fi
exec "$@"
