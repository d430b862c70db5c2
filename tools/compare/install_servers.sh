#!/usr/bin/env bash
# Prepares this machine for 'make bench-compare': Java and Maven for ZooKeeper, and the tools for network namespaces.
set -euo pipefail
cd "$(dirname "$0")/../../systemtest"
./need_java.sh
command -v ip >/dev/null && command -v nft >/dev/null || ./install.sh iproute2 nftables
