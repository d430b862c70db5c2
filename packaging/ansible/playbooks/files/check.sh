#!/bin/sh
# Functions that check a server's new files, with the program of the new package. They change nothing.
set -eu
cache=/var/cache/zabkeeper
staged=$(mktemp -d /run/zabkeeper-staged.XXXXXX) # keys never reach a disk here
trap 'rm -r "$staged"' EXIT
changed=

# stage NAME BASE64 adds a file that differs from the installed one.
stage() {
  changed="$changed $1"
  case $1 in
  backup.env | zabkeeper-backup.service) ;; # the check would warn that the server does not use them
  *) echo "$2" | base64 -d >"$staged/$1" ;;
  esac
}

fail() {
  echo "$1" >&2
  exit 1
}

# reports_reloads PROGRAM fails for a version before 0.14.0.
reports_reloads() { "$1" config check --help | grep -q -e --staged; }

# accepts PROGRAM FLAG... runs 'config check'. Before the first start, the server's user may not exist, or not own its directory.
accepts() {
  program=$1
  shift
  user=root
  [ "$(stat -L -c %U /var/lib/zabkeeper 2>/dev/null)" != zabkeeper ] || user=zabkeeper
  chown -R $user "$staged"
  status=0
  said=$(cd / && runuser -u $user -- "$program" config check --config /etc/zabkeeper/server.toml "$@" 2>&1 >/dev/null) || status=$?
  echo "$said" | sed "s|$staged/||g; /: the port is in use/d" >&2
  return $status
}

# own_ports prints the ports at which the server's process listens.
own_ports() {
  process=$(systemctl show --property MainPID --value zabkeeper)
  sockets=$(find "/proc/$process/fd" -lname 'socket:*' -printf '%l ' 2>/dev/null || true)
  grep -hs ' 0A ' /proc/net/tcp /proc/net/tcp6 | while read -r _ address _ _ _ _ _ _ _ inode _; do
    case $sockets in *"[$inode]"*) echo $((0x${address#*:})) ;; esac
  done
}

# require_free_ports fails if the last check has found a port in use, and the server itself does not have it.
require_free_ports() {
  own=$(own_ports)
  taken=
  for address in $(echo "$said" | sed -n 's/^warning: "\(.*\)": the port is in use.*/\1/p' | tr '[]' '<>'); do
    echo "$own" | grep -qx "${address##*:}" || taken="$taken $address"
  done
  [ -z "$taken" ] || fail "Another program, such as ZooKeeper, listens at$(echo "$taken" | tr '<>' '[]'). Check that the inventory names \
the right machine. If so, choose other ports in zabkeeper_ports or cluster.toml."
}

# check PACKAGE_DUE FLAG... fails if the server could not start. It prints as YAML whether the files must wait for the package.
check() {
  package_due=$1
  shift
  if [ -n "$changed" ] && ! reports_reloads $cache/zabkeeper; then
    fail "$($cache/zabkeeper version) cannot tell whether changed files are in force. Use a later package to install$changed."
  elif [ -z "$(ls -A "$staged")" ]; then
    accepts $cache/zabkeeper "$@"
  else
    accepts $cache/zabkeeper --staged "$staged" "$@"
  fi
  require_free_ports

  files_wait=false
  if systemctl is-active --quiet zabkeeper; then
    running=/proc/$(systemctl show --property MainPID --value zabkeeper)/exe
    if ! [ "$running" -ef /usr/bin/zabkeeper ]; then
      files_wait=true
    elif ! reports_reloads /usr/bin/zabkeeper; then
      files_wait=true
    elif $package_due && [ -n "$(ls -A "$staged")" ] && ! accepts /usr/bin/zabkeeper --staged "$staged" "$@" 2>/dev/null; then
      files_wait=true
    fi
  fi
  if $files_wait; then accepts $cache/zabkeeper "$@"; fi # the new program then first starts with the present files
  echo "{files_wait: $files_wait}"
}
