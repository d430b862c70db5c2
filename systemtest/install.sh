#!/usr/bin/env bash
# Installs the Debian packages that 'make test-all' needs: ZooKeeper and its clients, a Kerberos server, Prometheus,
# a browser. It names them first, and neither starts nor enables their services. Does nothing if all are installed.
# It stops if Java or Maven is too old. With arguments, it only installs those packages.
set -euo pipefail
packages=(python3-venv python3-kazoo python3-pure-sasl python3-kerberos zookeeper libcurator-recipes-java
  krb5-kdc krb5-admin-server krb5-user tmux zsh git chromium prometheus rpm gcc libc6-dev libssl-dev dpkg-dev debootstrap
  systemd-container nftables iproute2 strace openssh-client qemu-user curl jq openssl valgrind logrotate sudo ansible-core)
declare -A service_of=([krb5-kdc]=krb5-kdc [krb5-admin-server]=krb5-admin-server [prometheus]=prometheus [logrotate]=logrotate
  [haproxy]=haproxy [etcd-server]=etcd)
if [ $# -gt 0 ]; then packages=("$@"); else "$(dirname "$0")/need_java.sh"; fi

installed() { [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }
missing=()
for package in "${packages[@]}"; do installed "$package" || missing+=("$package"); done
[ ${#missing[@]} -gt 0 ] || exit 0
if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
  echo "These Debian packages are missing: ${missing[*]}" >&2
  echo "Install them with 'sudo systemtest/install.sh${*:+ $*}'. 'make test' needs none of them." >&2
  exit 1
fi

# Debian starts a service when it installs the package, unless policy-rc.d forbids it, and enables it in any case.
policy=/usr/sbin/policy-rc.d
new_services=()
for package in "${missing[@]}"; do [ -z "${service_of[$package]:-}" ] || new_services+=("${service_of[$package]}"); done
disable_services() {
  local service
  for service in "${new_services[@]}"; do
    rm -f /etc/systemd/system/*.wants/"$service".{service,timer}
    if [ -e "/etc/init.d/$service" ]; then update-rc.d "$service" disable >/dev/null 2>&1 || true; fi
  done
  rm -f "$policy"
  if [ -e "$policy.before-zabkeeper" ]; then mv "$policy.before-zabkeeper" "$policy"; fi
}
if [ -e "$policy" ]; then mv -n "$policy" "$policy.before-zabkeeper"; fi
trap disable_services EXIT
printf '#!/bin/sh\nexit 101\n' >"$policy"
chmod +x "$policy"

echo "Installing Debian packages, without starting or enabling a service: ${missing[*]}"
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${missing[@]}" | awk '/^Need to get|disk space/ { print; fflush() }'
