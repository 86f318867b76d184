#!/bin/sh
# Stops the node when the package is removed, but not when it is upgraded: dpkg then passes "remove", and rpm 0.
# The data, the backups and their user stay.
set -e
case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl disable --now quord-standby.service quord-archive.service quord-backup.timer quord-backup.service quord.service
	fi
	;;
esac
