#!/bin/sh
# survey.sh HOST PATTERN FILE... prints this machine's state as YAML, and changes nothing. HOST is its address or name in the node
# table, and PATTERN matches a line that may have a secret.
set -u
host=$1 pattern=$2
shift 2
data=/var/lib/zabkeeper

# say KEY COMMAND... prints whether the command succeeds.
say() {
  key=$1
  shift
  if "$@" >/dev/null 2>&1; then echo "$key: true"; else echo "$key: false"; fi
}

# list KEY prints the lines of its input as a list.
list() { echo "$1: [$(sed "s/'/''/g; s/.*/'&'/" | paste -s -d , -)]"; }

# Debian and Ubuntu give a machine's own name the address 127.0.1.1.
name_is_loopback() {
  case $host in localhost | 127.* | ::1) return 1 ;; esac
  addresses=$(getent ahosts "$host") && ! echo "$addresses" | grep -Ev '^(127\.|::1 )'
}

# migrated prints the running services in which zabkeeper has taken ZooKeeper's place: its own, and those with replace.conf.
migrated() {
  replaced=$(grep -ls '^ExecStart=.*/zabkeeper serve .*--zoocfg' /etc/systemd/system/*.service.d/*zabkeeper.conf | cut -d / -f 5)
  for service in zabkeeper-zookeeper.service $replaced; do
    service=${service%.d}
    [ "$service" != zabkeeper.service ] || continue
    case $(systemctl is-active -- "$service") in active | activating | reloading) echo "$service" ;; esac
  done
}

process=$(systemctl show --property MainPID --value zabkeeper)
migrated | list migrated
say running systemctl is-active zabkeeper
say enabled systemctl is-enabled zabkeeper
say has_service systemctl cat zabkeeper
say runs_installed_program test "/proc/$process/exe" -ef /usr/bin/zabkeeper
say name_is_loopback name_is_loopback
say has_cache test -d /var/cache/zabkeeper
say restoring test -e $data/restoring
say backup_enabled systemctl is-enabled zabkeeper-backup

# No command prints the identity of a stopped server, but the format of this file never changes.
number=0 cluster=
if [ -s $data/identity ] && [ ! -e $data/restoring ]; then
  number=$(od -An -j12 -N4 -tu4 --endian=little $data/identity)
  cluster=$(od -An -j32 -N16 -tx1 $data/identity | tr -d ' ' | grep '[^0]')
fi
echo "number: $number"
echo "cluster: '$cluster'"
find $data/ -maxdepth 1 -name 'saved-*' -printf '%f\n' 2>/dev/null | list saved

echo "files: {"
for name; do
  file=/etc/zabkeeper/$name
  [ "$name" != zabkeeper-backup.service ] || file=/etc/systemd/system/$name
  [ -f "$file" ] || continue
  [ "$name" != server.toml ] || grep -q '^[^#]' "$file" || continue # the package's file has only comments
  sum=$(sha256sum <"$file" | cut -c 1-64)
  echo "  '$name': {sum: '$sum',"
  echo "    $(say ours grep -x "$sum" /etc/zabkeeper/ansible.sha256),"
  echo "    $(say secret grep -E "$pattern" "$file")},"
done
echo "  }"
sed -En 's/#.*//; s/[[:space:],;]+/ /g; s/^ | $//g; /^[0-9]/p' /etc/zabkeeper/nodes.txt 2>/dev/null | list rows
echo "trusted: '$(base64 -w 0 /etc/zabkeeper/ca.pem 2>/dev/null)'"

if systemctl is-active --quiet zabkeeper && members=$(zabkeeper node list -o json); then
  echo "answers: true"
  echo "members: $(echo "$members" | tr -d '\n' | sed 's/^null$/[]/')"
else
  echo "answers: false"
  echo "members: []"
fi
