#!/usr/bin/env bash
# Installs the files of 'make install' and of the packages below $DESTDIR$PREFIX. It needs bin/zabkeeper.
set -euo pipefail
cd "$(dirname "$0")/.."

# with_home PATH expands a leading ~, which zsh and sh leave alone in 'make install PREFIX=~/.local'.
with_home() {
  case $1 in
    '~' | '~/'*) echo "$HOME${1#'~'}" ;;
    *) echo "$1" ;;
  esac
}
prefix=$(with_home "$PREFIX")
root=$(with_home "${DESTDIR:-}")$prefix
share=$root/share/zabkeeper
doc=$root/share/doc/zabkeeper
units=$root/lib/systemd/system

# with_program FILE prints a file for systemd with the path of the installed program.
with_program() {
  local program=$prefix/bin/zabkeeper
  program=${program//%/%%}
  [[ $program != *[\ \']* ]] || program=\"$program\"
  sed "s|/usr/local/bin/zabkeeper|$(sed 's/[\\&|]/\\&/g' <<<"$program")|" "$1"
}

# complete_in SHELL FILE
complete_in() {
  install -d "$(dirname "$2")"
  bin/zabkeeper completion "$1" >"$2"
}

install -d "$root/bin" "$share/bin" "$root/share/man/man1" "$units"
install -m 755 bin/zabkeeper "$root/bin/zabkeeper"
complete_in bash "$root/share/bash-completion/completions/zabkeeper"
complete_in zsh "$root/share/zsh/site-functions/_zabkeeper"
complete_in fish "$root/share/fish/vendor_completions.d/zabkeeper.fish"
bin/zabkeeper manual "$root/share/man/man1"

./packaging/copy-manual.sh "$doc"
./packaging/notices.sh >bin/THIRD-PARTY-NOTICES
install -m 644 bin/THIRD-PARTY-NOTICES "$doc"
install -m 644 packaging/monitoring/alerts.yaml packaging/monitoring/dashboard.json "$share"

# With the prefix /usr, Ansible finds the collection here by its name.
collection=$root/share/ansible/collections/ansible_collections/zabkeeper/cluster
rm -rf "$collection" # an earlier version may have had other files
install -d "$(dirname "$collection")"
cp -Rp "$doc/packaging/ansible" "$collection"

# The scripts expect the program in ../bin. The README expects both beside itself.
./packaging/copy-scripts.sh "$share"
ln -sfn ../../../bin/zabkeeper "$share/bin/zabkeeper"
ln -sfn ../../zabkeeper/bin "$doc/bin"
ln -sfn ../../zabkeeper/test_scripts "$doc/test_scripts"

with_program packaging/zabkeeper.service >"$units/zabkeeper.service"
sed -E -f packaging/zabkeeper-zookeeper.sed "$units/zabkeeper.service" >"$units/zabkeeper-zookeeper.service"
sed -n -f packaging/sandbox.sed "$units/zabkeeper-zookeeper.service" >"$share/sandbox.conf"
with_program packaging/replace.conf >"$share/replace.conf"
install -m 755 packaging/check-service "$share"
