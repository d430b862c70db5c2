#!/bin/sh
# Functions that check a server's new files, with the program of the new package. They change nothing outside the cache.
set -eu
cache=/var/cache/zabkeeper
staged=$(mktemp -d /run/zabkeeper-staged.XXXXXX) # keys never reach a disk here
trap 'rm -r "$staged"' EXIT

# stage NAME BASE64 adds a file that differs from the installed one.
stage() { echo "$2" | base64 -d >"$staged/$1"; }

fail() {
  echo "$1" >&2
  exit 1
}

unpack() {
  sum=$(sha256sum <$cache/package.deb)
  if [ "$sum" != "$(cat $cache/unpacked 2>/dev/null)" ]; then
    rm -f $cache/unpacked
    dpkg-deb --fsys-tarfile $cache/package.deb | tar -x -C $cache --strip-components 3 ./usr/bin/zabkeeper
    echo "$sum" >$cache/unpacked
  fi
  $cache/zabkeeper version >/dev/null || fail "The package's program does not run on this machine, which is $(dpkg --print-architecture)."
}

is_installed() {
  wanted="installed $(dpkg-deb --field $cache/package.deb Version)"
  [ "$(dpkg-query -W -f '${db:Status-Status} ${Version}' zabkeeper 2>/dev/null)" = "$wanted" ] && cmp -s $cache/zabkeeper /usr/bin/zabkeeper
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
  (cd / && runuser -u $user -- "$program" config check --config /etc/zabkeeper/server.toml "$@") >&2
}

# check FLAG... fails if the server could not start. It prints as YAML whether the package is due, and whether the files must wait for it.
check() {
  unpack
  if [ -z "$(ls -A "$staged")" ]; then
    accepts $cache/zabkeeper "$@"
  elif reports_reloads $cache/zabkeeper; then
    accepts $cache/zabkeeper --staged "$staged" "$@"
  else
    fail "$($cache/zabkeeper version) cannot tell whether changed files are in force. Use a later package to install $(ls -m "$staged")."
  fi

  package_due=true files_wait=false
  if is_installed; then package_due=false; fi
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
  echo "{package_due: $package_due, files_wait: $files_wait}"
}
