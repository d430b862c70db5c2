#!/bin/sh
# Stops the service before the package is removed, but not before an upgrade. Keeps the data,
# which may be the last copy.
set -e

# stop SERVICE [OPTION] stops a service, unless Debian's policy forbids that.
policy=
if [ "$1" = remove ]; then # dpkg calls this script
	policy=/usr/sbin/policy-rc.d
fi
stop() {
	answer=0
	if [ -x "$policy" ]; then
		"$policy" "$1" stop || answer=$?
	fi
	if [ "$answer" != 101 ]; then
		systemctl stop ${2:+"$2"} -- "$1"
	elif systemctl is-active --quiet -- "$1"; then
		echo "$policy forbids a stop, so $1 still runs the removed program" >&2
	fi
}

case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl disable zabkeeper.service zabkeeper-zookeeper.service
		stop zabkeeper.service
		stop zabkeeper-zookeeper.service
		for file in /etc/systemd/system/*.service.d/*zabkeeper.conf; do # copies of replace.conf
			grep -qs '^ExecStart=.*/zabkeeper serve ' "$file" || continue
			service=$(basename "$(dirname "$file")" .d)
			if grep -qsx zabkeeper "/proc/$(systemctl show --property=MainPID --value -- "$service")/comm"; then
				stop "$service" --job-mode=ignore-dependencies
			fi
			echo "$service cannot start without zabkeeper until you remove $file" >&2
		done
	fi
	;;
esac
