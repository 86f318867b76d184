#!/bin/sh
# Creates the user before the files that belong to it are unpacked.
set -e
getent group quord >/dev/null || groupadd --system quord
getent passwd quord >/dev/null ||
	useradd --system --gid quord --home-dir /var/lib/quord --no-create-home --shell /usr/sbin/nologin --comment Quord quord
