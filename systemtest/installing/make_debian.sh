#!/usr/bin/env bash
# Prints the root directory of a minimal Debian, which it creates once. Needs root and debootstrap.
set -euo pipefail
kept=$(cd "$(dirname "$0")/../.." && pwd)/bin/debian
mkdir -p "$(dirname "$kept")"
exec 9>"$kept.lock" # parallel tests call this script at the same time
flock 9
if [ ! -e "$kept/usr/bin/sudo" ]; then
  rm -rf "$kept" "$kept.part"
  mkdir -p "$kept.part"
  log=$(debootstrap --variant=minbase --include=systemd-sysv,dbus,openssh-server,python3,sudo bookworm "$kept.part" 2>&1) || { echo "$log" >&2; exit 1; }
  mv "$kept.part" "$kept"
fi
echo "$kept"
