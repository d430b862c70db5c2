#!/bin/sh
# Runs after the installation or upgrade of a .deb or .rpm package, and at the end of 'make install'.
set -e

# restart SERVICE [OPTION] restarts a service that runs, unless Debian's policy forbids that. Deployment tools use the policy to
# restart one server at a time.
case "$1" in
configure | abort-*) policy=/usr/sbin/policy-rc.d ;; # dpkg calls this script
*) policy= ;;
esac
restart() {
	answer=0
	if [ -x "$policy" ]; then
		"$policy" "$1" restart || answer=$?
	fi
	if [ "$answer" != 101 ]; then # as for deb-systemd-invoke, only this answer forbids
		systemctl try-restart ${2:+"$2"} -- "$1"
	elif systemctl is-active --quiet -- "$1"; then
		echo "$policy forbids a restart, so $1 still runs the old program" >&2
	fi
}

if ! getent passwd zabkeeper >/dev/null; then
	useradd --system --user-group --home-dir /var/lib/zabkeeper --no-create-home --shell /usr/sbin/nologin zabkeeper
fi
if [ "$1" = configure ] && [ -z "$2" ] && [ ! -e /etc/zabkeeper/server.toml ]; then # the first installation of a .deb
	install -m 640 /usr/share/zabkeeper/server.toml /etc/zabkeeper/server.toml
fi
if [ -e /etc/zabkeeper/server.toml ]; then # who uses a zoo.cfg may delete it
	chgrp zabkeeper /etc/zabkeeper/server.toml # it may contain passwords
fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	# Sessions survive the restart. Upgrade the servers of a cluster one after the other.
	restart zabkeeper.service
	restart zabkeeper-zookeeper.service
	# Services that keep making backups still run the old program, whatever they are called. One that makes a single backup is left
	# alone: its next step may be this upgrade, which a restart would kill and begin again.
	for service in $(systemctl list-units --type=service --state=running --plain --no-legend | cut -d ' ' -f 1); do
		process=$(systemctl show --property=MainPID --value -- "$service") || continue
		if tr '\0' ' ' 2>/dev/null <"/proc/$process/cmdline" | grep -Eq '(^|[/ ])zabkeeper( .*)? backup create( .*)? --(every|continuous)[ =]'; then
			restart "$service" || echo "$service did not restart, and makes no backups" >&2
		fi
		# ZooKeeper's own service with replace.conf, unless it still runs Java. The brokers that require it keep running.
		if tr '\0' ' ' 2>/dev/null <"/proc/$process/cmdline" | grep -q '/zabkeeper serve .*--zoocfg' &&
			systemctl show --property=DropInPaths -- "$service" | grep -q 'zabkeeper\.conf'; then
			restart "$service" --job-mode=ignore-dependencies
		fi
	done
fi
