#!/bin/sh
# The entry point of quord:VERSION-redis. It runs any command, and prepares the volume and the user for a server.
set -eu

case ${1-} in
  '' | -* | *.conf) set -- redis-server "$@" ;;
esac
case ${1##*/} in
  redis-server | valkey-server) ;;
  quord) [ "${2-}" = serve ] || exec "$@" ;;
  *) exec "$@" ;;
esac

# The import of an append-only file needs room, also with a read-only root.
[ -n "${TMPDIR-}" ] || touch /tmp 2>&- || export TMPDIR=/data

# Without a namespace to enter, nsenter only changes the user. Root stays if it lacks the right to that.
as_redis='nsenter -F -S 999 -G 999'
if [ "$(id -u)" = 0 ] && $as_redis true 2>&-; then
  # Neither find nor chown -h follows a link. A file that is mounted read-only keeps its owner.
  find /data/ ! -user 999 -exec chown -h 999:999 {} + || true
  exec $as_redis "$@"
fi
exec "$@"
