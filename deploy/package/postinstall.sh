#!/bin/sh
# Neither starts nor restarts the node. A first start with the default settings would create a cluster of its own, and
# the nodes of a cluster must restart one at a time.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if systemctl is-active --quiet quord.service; then
		echo "quord: the former version still runs. Restart one node at a time: /usr/share/doc/quord/doc/upgrading.md"
		exit 0
	fi
fi
echo "quord: edit /etc/quord/quord.yaml, then run: systemctl enable --now quord"
