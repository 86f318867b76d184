#!/bin/sh
# The entry point of the image that replaces Redis. It runs any command, and chooses the user for a server.
set -eu

# With this, redis-server applies the variables of the images that it replaces, also behind a shell.
export _QUORD_IMAGE=/

case ${1-} in
  '' | -* | *.conf) set -- redis-server "$@" ;;
esac
user=999 group=999
case ${1##*/} in
  redis-server | valkey-server) [ ! -d /bitnami ] || user=1001 group=0 ;;
  quord) [ "${2-}" = serve ] || exec "$@" ;;
  *) exec "$@" ;;
esac

# As in the images of Redis and Valkey, other users cannot read new files. Bitnami's image shares them with its group.
[ "$(umask)" != 0022 ] || [ -d /bitnami ] || umask 0077

# The import of an append-only file needs room, also with a read-only root.
[ -n "${TMPDIR-}" ] || touch /tmp 2>&- || export TMPDIR=/data

# Without a namespace to enter, nsenter only changes the user. Root stays if it lacks the right to that.
as_user="nsenter -F -S $user -G $group"
if [ "$(id -u)" != 0 ] || [ -n "${SKIP_DROP_PRIVS-}" ] || ! $as_user true 2>&-; then
  exec "$@"
fi
[ -z "${SKIP_FIX_PERMS-}" ] || exec $as_user "$@"

# The settings of the server name its files, so it takes them over and changes its user by itself.
export _QUORD_BECOME=$user:$group
exec "$@"
