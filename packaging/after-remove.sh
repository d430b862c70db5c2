#!/bin/sh
# Runs after the removal of a .deb package. A purge also removes the settings, which after-install.sh has created.
set -e
if [ "$1" = purge ]; then
	rm -f /etc/zabkeeper/server.toml
fi
