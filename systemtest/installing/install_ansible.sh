#!/usr/bin/env bash
# Prints the folder with the newest ansible-core that Debian's Python runs, and ansible-lint. It installs them once.
set -euo pipefail
packages=(ansible-core==2.19.15 ansible-lint==26.11.0)
kept=$(cd "$(dirname "$0")/../.." && pwd)/bin/tools/ansible
mkdir -p "$kept"
exec 9>"$kept.lock"
flock 9
if [ "$(cat "$kept/installed" 2>/dev/null)" != "${packages[*]}" ]; then
  /usr/bin/python3 -m venv --clear "$kept"
  "$kept/bin/pip" install --quiet "${packages[@]}" >&2
  echo "${packages[*]}" >"$kept/installed"
fi
echo "$kept"
