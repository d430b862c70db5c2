#!/usr/bin/env bash
# Types the README's four lines into bash and zsh, sourced and run: in a folder with a space in its name, without setsid
# and ps, and without /proc where this user may hide it. The shell must be the same afterwards.
set -euo pipefail
cd "$(dirname "$0")/.."
. ./test_scripts/fixture.sh
make --no-print-directory build >/dev/null

folder="$work/My Projects"
mkdir -p "$folder/bin" "$work/path"
cp -R test_scripts "$folder"
cp bin/zabkeeper "$folder/bin"
cp "$table" "$folder/test_scripts/nodes3.txt" # free ports
for program in bash basename cat cksum cut dirname env grep head mkdir mv rm sed sleep sort tail tr; do
  ln -s "$(command -v $program)" "$work/path"
done
DATA=$folder/run # for the fixture, which ends the servers
port=$(address 1 | cut -d: -f2)

# The session's first argument is "." or "env". State names the variables, functions, options, traps and directory.
cat >"$work/session" <<END
how=\$1
shift
state() {
  if [ -n "\${ZSH_VERSION:-}" ]; then print -l \${(ko)parameters} \${(ko)functions}; setopt; else compgen -v -A function; set +o; shopt; fi
  trap
  pwd
}
state >/dev/null # some variables appear when they are first used
state >before
\$how ./test_scripts/run3.sh || exit
printf 'create notes\nappend notes first\n' | cat test_scripts/input.txt - >input-file
bin/zabkeeper cli 127.0.0.1 $port <input-file || exit
\$how ./test_scripts/kill.sh leader || exit
\$how ./test_scripts/run3.sh || exit
echo 'read notes' | bin/zabkeeper cli 127.0.0.1 $port || exit
\$how ./test_scripts/kill.sh leeder && exit 1
\$how ./test_scripts/kill.sh || exit
state >after
false
echo "the shell lives"
END

hidden=(unshare --user --map-root-user --mount sh -c 'mount -t tmpfs none /proc && exec "$@"' sh)
"${hidden[@]}" true 2>/dev/null || { echo "not tried without /proc: this user cannot hide it"; hidden=(env); }

# session SHELL HOW [WRAPPER...]
session() {
  local shell how=$2
  shell=$(command -v "$1") || { echo "not tried with $1: it is not installed"; return; }
  shift 2
  rm -rf "$DATA"
  (cd "$folder" && "$@" env -u DATA -u ZABKEEPER PATH="$work/path" "$shell" "$work/session" "$how") >"$work/out" 2>&1 ||
    failed "$shell, $how: $(cat "$work/out")"
  for line in 'leads epoch' ': KILL' '^first$' ': TERM' 'the shell lives'; do
    grep -q "$line" "$work/out" || failed "$shell, $how: no '$line' in $(cat "$work/out")"
  done
  diff "$folder/before" "$folder/after" || failed "$shell, $how: the scripts have changed the shell"
  if bin/zabkeeper word ruok "$(address 1)" >/dev/null 2>&1; then failed "$shell, $how: server 1 still runs"; fi
}
session bash .
session bash env "${hidden[@]}"
session zsh . "${hidden[@]}"
session zsh env
echo "ordered lines: OK"
