#!/usr/bin/env bash
# Installs Debian's packages for 'make bench-compare': Java and Maven for ZooKeeper, and the tools for
# network namespaces. Skips what is installed already. Starts no services, because
# the comparison runs its own servers.
set -euo pipefail
wanted=()
command -v javac >/dev/null || wanted+=(default-jdk-headless)
command -v mvn >/dev/null || wanted+=(maven)
command -v ip >/dev/null && command -v nft >/dev/null || wanted+=(iproute2 nftables)
[ ${#wanted[@]} -gt 0 ] || exit 0
if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
  echo "missing packages: ${wanted[*]}; run this as root on a system with apt-get, or install them yourself" >&2
  exit 1
fi
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
  trap 'rm -f "$policy"' EXIT
fi
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${wanted[@]}" >/dev/null
