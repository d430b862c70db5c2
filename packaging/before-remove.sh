#!/bin/sh
# Stops the service before the package is removed, but not before an upgrade. Keeps the data,
# which may be the last copy.
set -e
case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl disable --now zabkeeper.service zabkeeper-zookeeper.service
		for file in /etc/systemd/system/*.service.d/*zabkeeper.conf; do # copies of replace.conf
			grep -qs '^ExecStart=.*/zabkeeper serve ' "$file" || continue
			service=$(basename "$(dirname "$file")" .d)
			if grep -qsx zabkeeper "/proc/$(systemctl show --property=MainPID --value -- "$service")/comm"; then
				systemctl stop --job-mode=ignore-dependencies -- "$service"
			fi
			echo "$service cannot start without zabkeeper until you remove $file" >&2
		done
	fi
	;;
esac
