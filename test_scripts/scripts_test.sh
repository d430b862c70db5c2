#!/usr/bin/env bash
# Tests the scripts: run3.sh; the input files against a real
# cluster; kill.sh for one server, the leader and all servers.
set -euo pipefail
cd "$(dirname "$0")/.."
. ./test_scripts/fixture.sh

make --no-print-directory build >/dev/null
mkdir "$work/old"
printf '#!/bin/sh\necho go version go1.19.8 linux/amd64\n' >"$work/old/go"
chmod +x "$work/old/go"
if PATH=$work/old:$PATH make build >"$work/out" 2>&1; then failed "make accepts an old Go"; fi
grep -q "is Go 1.19. Get it from" "$work/out" || failed "make does not say where to get Go"

./test_scripts/run3.sh "$table" "$DATA" >"$work/out" || failed "run3.sh"
grep -q "leads epoch" "$work/out" || failed "run3.sh does not print the leader"
./test_scripts/run3.sh "$table" "$DATA" >"$work/out" 2>&1 || failed "run3.sh, a second time"
grep -q "is already running" "$work/out" || failed "run3.sh starts servers twice"
# The README's next line would write to the servers that have the ports.
if ./test_scripts/run3.sh "$table" "$work/other" >/dev/null 2>&1; then failed "run3.sh takes other servers for its own"; fi

for input in test_scripts/inputs/*.txt; do
  name=$(basename "$input" .txt)
  [ -e "test_scripts/expected/$name.txt" ] || continue
  printf 'deleteall scripts\n' | bin/zabkeeper cli "$servers" >/dev/null 2>&1 || true
  bin/zabkeeper cli "$servers" create /scripts >/dev/null
  status=0
  bin/zabkeeper cli "$servers/scripts" <"$input" >"$work/out" 2>"$work/err" || status=$?
  { cat "$work/out"; echo "-- errors:"; cat "$work/err"; echo "-- exit status $status"; } | diff "test_scripts/expected/$name.txt" - || failed "$name"
done

bin/zabkeeper cli "$servers" create /kept "before" >/dev/null
./test_scripts/kill.sh leader >/dev/null || failed "kill.sh leader"
for ((i = 0; i < 300; i++)); do bin/zabkeeper status --nodes "$table" >/dev/null 2>&1 && break; sleep 0.1; done
[ "$(bin/zabkeeper cli "$servers" get /kept)" = before ] || failed "a write was lost when the leader was killed"
./test_scripts/run3.sh "$table" "$DATA" >/dev/null || failed "restart"
./test_scripts/kill.sh 2 STOP >/dev/null || failed "kill.sh 2 STOP"
./test_scripts/kill.sh 2 CONT >/dev/null || failed "kill.sh 2 CONT"
voters() { bin/zabkeeper node list --server "$(address 1)" | grep -c " voter "; }
./test_scripts/run5.sh "$table.five" "$DATA" >/dev/null || failed "three servers do not grow to five"
[ "$(voters)" = 5 ] || failed "there are $(voters) voters, not five"
./test_scripts/run3.sh "$table" "$DATA" >/dev/null || failed "five servers do not shrink to three"
[ "$(voters)" = 3 ] || failed "there are $(voters) voters, not three"
[ "$(bin/zabkeeper cli "$servers" get /kept)" = before ] || failed "a write was lost when the members changed"
./test_scripts/kill.sh >/dev/null || failed "kill.sh"
if ls "$DATA"/*.pid >/dev/null 2>&1; then failed "kill.sh leaves pid files"; fi
same_histories
echo "scripts: OK"
