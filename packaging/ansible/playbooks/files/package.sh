#!/bin/sh
# package.sh KIND unpacks the program of the cache's package, which is a deb or an rpm. It prints as YAML how that package
# differs from the installed one, and changes nothing outside the cache.
set -eu
kind=$1
cache=/var/cache/zabkeeper
package=$cache/package.$kind

fail() {
  echo "$1" >&2
  exit 1
}

# Each kind prints its package's program, prints the installed version or nothing, prints its package's version, and compares two.
deb_program() { dpkg-deb --fsys-tarfile "$package" | tar -x -O ./usr/bin/zabkeeper; }
deb_installed() { dpkg-query -W -f '${db:Status-Status} ${Version}\n' zabkeeper 2>/dev/null | sed -n 's/^installed //p'; }
deb_offered() { dpkg-deb --field "$package" Version; }
deb_is_older() { dpkg --compare-versions "$1" lt "$2"; }

rpm_program() {
  if command -v cpio >/dev/null; then # a minimal system has only one of cpio and tar
    rpm2cpio "$package" | cpio --quiet -i --to-stdout '*usr/bin/zabkeeper'
  else
    rpm2archive - <"$package" | tar -x -z -O --wildcards '*usr/bin/zabkeeper'
  fi
}
rpm_installed() { if rpm --query --quiet zabkeeper 2>/dev/null; then rpm --query --queryformat '%{VERSION}' zabkeeper; fi; }
rpm_offered() { rpm --query --queryformat '%{VERSION}' --package "$package"; }
rpm_is_older() { [ "$(rpm --eval "%{lua: print(rpm.vercmp('$1', '$2'))}")" = -1 ]; }

case $kind in
deb) tool=dpkg other=rpm ;;
rpm) tool=rpm other=deb ;;
esac
command -v $tool >/dev/null || fail "zabkeeper_package names a .$kind, but this machine has no $tool. Name the .$other."
installed=$("${kind}_installed")
if [ -z "$installed" ] && [ -n "$("${other}_installed")" ]; then
  fail "zabkeeper_package names a .$kind, but this machine has installed the .$other. Name that kind."
fi

sum=$(sha256sum <"$package")
if [ "$sum" != "$(cat $cache/unpacked 2>/dev/null)" ]; then
  rm -f $cache/unpacked $cache/zabkeeper
  "${kind}_program" >$cache/zabkeeper
  [ -s $cache/zabkeeper ] || fail "The package has no /usr/bin/zabkeeper."
  chmod 755 $cache/zabkeeper
  echo "$sum" >$cache/unpacked
fi
$cache/zabkeeper version >/dev/null || fail "The package's program does not run on this machine, which is $(uname -m)."

offered=$("${kind}_offered")
! "${kind}_is_older" "$offered" 0.18.0 || fail "These playbooks need a package of 0.18.0 or later. For $offered, use its own."
due=true downgrade=false
if [ "$installed" = "$offered" ]; then
  [ "$(sha256sum <$cache/zabkeeper)" != "$(sha256sum </usr/bin/zabkeeper)" ] || due=false
elif [ -n "$installed" ] && "${kind}_is_older" "$offered" "$installed"; then
  downgrade=true
fi
echo "{package_due: $due, installed: '$installed', offered: '$offered', downgrade: $downgrade}"
