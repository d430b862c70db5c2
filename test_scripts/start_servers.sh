#!/usr/bin/env bash
# Starts the servers of a node table in the background, waits until they serve, and
# prints their status. Builds the binary if it is missing.
#
#   start_servers.sh NODE_TABLE DATA_DIR [NUMBER...]
#
# With numbers, only those servers are started. Servers that are already running are left
# alone, unless they run with another table: then they restart one by one, and the members
# of the cluster follow the new table. Process IDs are in DATA_DIR/N.pid, logs in DATA_DIR/N.log. ZABKEEPER_FLAGS can
# have additional flags for the servers.
set -euo pipefail
unset CDPATH
here=$(cd "$(dirname "$0")" && pwd)
[ $# -ge 2 ] || { sed -n '2,/^set /{/^#/s/^# \{0,1\}//p;}' "$0" >&2; exit 2; }
table=$1 data=$2
shift 2
[ -f "$table" ] || { echo "node table $table does not exist" >&2; exit 2; }
. "$here/processes.sh"
[ -x "$binary" ] || make -C "$here/.." --no-print-directory build >&2
"$binary" config check --nodes "$table" >&2
mkdir -p "$data"
data=$(cd "$data" && pwd)
table=$(cd "$(dirname "$table")" && pwd)/$(basename "$table")
# servers TABLE: their numbers. The program reads tables from spreadsheets, too. It gets no time to ask the servers,
# which would add the members that the table lacks.
servers() { { "$binary" status --nodes "$1" --timeout 1ns -o json 2>/dev/null || true; } | grep -o '"number":[0-9]*' | cut -d: -f2 | sort -nu; }
echo "$table" >"$data/table"

running() { pid "$1" >/dev/null; }

# need_port N ends the script if another program has the client port of server N. Its answers could pass for those of our server.
need_port() {
  local address
  address=$({ "$binary" status --nodes "$table" --timeout 1ns 2>/dev/null || true; } | sed -n "s/^$1 \(127[.0-9:]*\) .*/\1/p")
  if [ -n "$address" ] && (: <"/dev/tcp/${address%:*}/${address#*:}") 2>/dev/null; then
    echo "server $1 cannot start, because $address is in use; stop the program that has it, or name a node table with other ports" >&2
    exit 1
  fi
}

start() {
  need_port "$1"
  echo "$table" >"$data/$1.table"
  # shellcheck disable=SC2086
  launch "$1" "$binary" serve --id "$1" --nodes "$table" --data "$data/$1" ${ZABKEEPER_FLAGS:-}
  echo "server $1 started (process $(cat "$data/$1.pid" "$data/$1.ended" 2>/dev/null), log $data/$1.log)"
}

# await WHAT N...: waits until WHAT is true for the answer of 'zabkeeper status' and these servers.
await() {
  local what=$1 n i
  shift
  for ((i = 0; i < 300; i++)); do
    status=$("$binary" status --nodes "$table" 2>/dev/null) || true # the leader may be no longer in the table
    if "$what" "$@"; then return; fi
    for n in "$@"; do
      if ! running "$n"; then
        echo "server $n has ended; the last lines of its log:" >&2
        tail -n 5 "$data/$n.log" >&2
        exit 1
      fi
    done
    sleep 0.1
  done
  echo "not ready after 30 s; see $data/*.log" >&2
  echo "$status" >&2
  exit 1
}

serving() {
  local n
  for n in "$@"; do
    grep -qE "^$n .*(leader|follower|observer|standalone)" <<<"$status" || return 1
  done
}

# settled: the members are those of the table, too.
settled() { serving "$@" && grep -q "leads epoch" <<<"$status" && ! grep -q "node table" <<<"$status"; }

numbers=("$@")
if [ $# -eq 0 ]; then read -ra numbers <<<"$(servers "$table" | tr '\n' ' ')"; fi
for n in "${numbers[@]}"; do
  if running "$n" && [ "$(cat "$data/$n.table" 2>/dev/null)" = "$table" ]; then
    echo "server $n is already running (process $(cat "$data/$n.pid"))"
  elif running "$n"; then
    bash "$here/signal_servers.sh" "$data" "$n" TERM
    start "$n"
    await serving "$n"
  else
    start "$n"
  fi
done
await settled "${numbers[@]}"
for f in "$data"/*.pid; do
  n=$(basename "$f" .pid)
  if ! servers "$table" | grep -qx "$n"; then bash "$here/signal_servers.sh" "$data" "$n" TERM; fi # it is no longer a member
done
echo "$status"
