#!/usr/bin/env bash
# Prints the path of Debian's package with ZooKeeper's service, which it downloads once. Only the tests' machines install it.
set -euo pipefail
kept=$(cd "$(dirname "$0")/../.." && pwd)/bin/zookeeperd.deb
if [ ! -e "$kept" ]; then
  download=$(mktemp -d "$kept.XXXXXX")
  trap 'rm -r "$download"' EXIT
  log=$(cd "$download" && apt-get download zookeeperd 2>&1) || { echo "$log" >&2; exit 1; }
  mv "$download"/*.deb "$kept"
fi
echo "$kept"
