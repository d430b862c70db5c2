#!/usr/bin/env bash
# Installs the Debian packages that 'make applications' needs, unless they are there. Maven and pip download the programs.
set -euo pipefail
"$(dirname "$0")/../need_java.sh"
packages=()
python3 -c 'import ensurepip' 2>/dev/null || packages+=(python3-venv)
compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null || packages+=(postgresql)
if [ ${#packages[@]} = 0 ]; then exit 0; fi
if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
  echo "Some programs will not run. They need these packages, which only root can install with apt-get: ${packages[*]}" >&2
  exit
fi
echo "Installing Debian packages: ${packages[*]}"
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
