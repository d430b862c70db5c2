#!/usr/bin/env bash
# Does the work of run3.sh and run5.sh. With numbers, it starts only those servers, and leaves the others as they are.
#
#   start_servers.sh NODE_TABLE DATA_DIR [NUMBER...]
#
# Beside the files that usage names, DATA_DIR has:
#
#   table      the path of table.copy, which is the servers' copy of the node table
#   members    the rows that the cluster follows; empty while that is unknown
#   from, to   the rows before and after the latest change
#   N.table    the program and the rows with which server N was started
#   launcher   the process ID of this script, while it runs
#   source/    a data directory whose tree the servers have yet to get
set -euo pipefail
unset CDPATH
here=$(cd "$(dirname "$0")" && pwd)
. "$here/processes.sh"
. "$here/tables.sh"

usage() {
  cat <<'USAGE'
usage: run3.sh [NODE_TABLE [DATA_DIR]]
       run5.sh [NODE_TABLE [DATA_DIR]]

Builds the program, runs exactly the servers of the node table on this machine,
and prints their status. The znodes stay if the table changes. kill.sh stops
the servers.

NODE_TABLE is test_scripts/nodes3.txt or nodes5.txt by default. Each row is:
  number IP server_port leader_port client_port

DATA_DIR is $DATA, or run by default. It gets:
  env              source it to point your shell to these servers
  N, N.log, N.pid  the data, the log and the process ID of server N
  retired          the latest data directories that are no longer in use

$ZABKEEPER_FLAGS has more flags for the servers that this run starts. If it is
unset, a server that restarts for a new program keeps its flags.
$ZABKEEPER names a program to run instead of building one.
USAGE
}

fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

build() {
  [ -z "${ZABKEEPER:-}" ] || return 0
  if [ -x "$binary" ] && ! { [ -e "$here/../go.mod" ] && command -v go && command -v make; } >/dev/null; then
    echo "using bin/zabkeeper as it is, because Go, make or the source is missing" >&2
    return
  fi
  [ -x "$binary" ] || echo "building bin/zabkeeper, which takes a minute or two the first time" >&2
  # With git's state in the program, any new file in the checkout would restart the servers.
  GOFLAGS="$(go env GOFLAGS 2>/dev/null) -buildvcs=false" make -s -C "$here/.." --no-print-directory build >&2 ||
    fail "the build has failed; to run a program that is already built, name it in \$ZABKEEPER"
}

# lock [NUMBER...] keeps two runs from overwriting each other's process IDs. Runs with numbers may overlap, because each waits for a quorum.
lock() {
  local other
  if other=$(cat "$data/launcher" 2>/dev/null) && [ -n "$other" ] && ! kill -0 "$other" 2>/dev/null; then rm -f "$data/launcher"; fi
  [ -w "$data" ] || fail "cannot write to $data; name another DATA_DIR"
  if [ $# -gt 0 ] && [ ! -e "$data/launcher" ]; then return; fi
  (set -C && echo $$ >"$data/launcher") 2>/dev/null ||
    fail "another run is starting servers in $data; wait for it, or remove $data/launcher if there is none"
  trap 'rm -f "$data/launcher"' EXIT
}

running() { pid "$1" >/dev/null; }
stop() { bash "$here/signal_servers.sh" "$data" "$1" TERM; }

# known prints the numbers of the servers that this script has started, and that have a data directory.
known() {
  local file
  for file in "$data"/*.table; do
    if [ -d "${file%.table}" ]; then basename "$file" .table; fi
  done
}

# started_with N prints N.table. Up to 0.8.0, that file had the path of the table.
started_with() {
  local text
  text=$(cat "$data/$1.table")
  if [ -f "$text" ]; then rows "$text"; else echo "$text"; fi
}

# is_own_port PORT: a server of this directory has that port.
is_own_port() {
  local n
  for n in $(known); do
    if running "$n" && grep -qE "^$n .*[ =]$1( |\$)" <<<"$(started_with "$n")"; then return; fi
  done
  return 1
}

# check_addresses N ends the script unless server N can listen. Another program's answers could pass for those of our server.
check_addresses() {
  local report address
  if ! report=$("$binary" config check --nodes "$given" --id "$1" --data "$data/unused" 2>&1) || grep -q 'its own name' <<<"$report"; then
    fail "$(grep -vE '^OK|even number' <<<"$report")" "server $1 cannot run on this machine, so nothing was changed; correct its row in $given"
  fi
  while read -r address; do
    if [ -z "$address" ] || is_own_port "${address##*:}"; then continue; fi
    grep -qw "admin=${address##*:}" <<<"$new_rows" ||
      fail "server $1 cannot start, because $address is in use; stop the program that has it, or name a node table with other ports"
    echo "warning: server $1 gets no web page, because $address is in use" >&2
  done <<<"$(sed -n 's/.*"\(.*\)": the port is in use.*/\1/p' <<<"$report")"
}

# is_current N: server N runs with this program and this table.
is_current() { running "$1" && [ "$(cat "$data/$1.table" 2>/dev/null)" = "$wanted" ]; }

# was_edited TABLE: it was written after the last run, and has other servers than this directory.
was_edited() { [ "$1" -nt "$data/table" ] && [ "$(servers "$1" | cut -d' ' -f1 | sort -n)" != "$(known | sort -n)" ]; }

# members prints the rows that the cluster follows, or nothing if they are unknown.
members() {
  local path
  if [ -e "$data/members" ]; then
    cat "$data/members"
  elif path=$(cat "$data/table" 2>/dev/null) && [ -f "$path" ] && ! was_edited "$path"; then
    rows "$path" # 0.8.0, or a run with numbers, has left only that
  fi
}

# unfinished_change prints the rows to change from, if this run repeats a change that has failed, or undoes it.
unfinished_change() {
  [ -e "$data/to" ] || return 0
  if [ "$(cat "$data/to")" = "$new_rows" ]; then
    cat "$data/from"
  elif [ "$(cat "$data/from")" = "$new_rows" ]; then
    cat "$data/to"
  fi
}

# retire NAME moves a data directory out of the way.
retire() {
  mkdir -p "$data/retired"
  rm -rf "$data/retired/$1" "$data/$1.table"
  mv "$data/$1" "$data/retired"
}

# choose_source renames the data directory with the highest zxid, which has every acknowledged write.
choose_source() {
  local n report zxid highest=0 newest=
  for n in $(known); do
    report=$("$binary" backup verify "$data/$n" -o json 2>&1) || grep -q 'holds no state' <<<"$report" ||
      fail "$report" "cannot read $data/$n; to go on with the data of the other servers, remove it, and run this again"
    zxid=$(sed -n 's/.*"zxid":"\([^"]*\)".*/\1/p' <<<"$report")
    if ((zxid > highest)); then highest=$zxid newest=$n; fi
  done
  [ -z "$newest" ] || mv "$data/$newest" "$data/source"
}

# prepare_change stops the servers if their rows change. If their cluster cannot follow the new table, it makes room for a new cluster.
# A run that is interrupted anywhere leaves what the next one needs to finish the change.
prepare_change() {
  local old n
  old=$(members)
  old=${old:-$(unfinished_change)}
  if [ ! -d "$data/source" ] && [ "$old" = "$new_rows" ]; then return; fi
  if [ -d "$data/source" ] || ! can_follow "$old" "$new_rows"; then
    stop all
    [ -d "$data/source" ] || choose_source
    for n in $(known); do retire "$n"; done
  elif ! includes "$old" "$new_rows" && ! includes "$new_rows" "$old"; then
    stop all # a server that moves alone would take itself for a copy
  fi
  echo "$old" >"$data/from"
  echo "$new_rows" >"$data/to"
  if [ -n "$(known)" ]; then : >"$data/members"; else echo "$new_rows" >"$data/members"; fi
}

# finish_change is for a cluster whose members are those of the table.
finish_change() {
  local n
  for n in $(known); do
    if grep -q "^$n " <<<"$listed"; then continue; fi
    if running "$n"; then stop "$n"; fi
    retire "$n"
  done
  echo "$new_rows" >"$data/members"
}

# start N [FLAG...]
start() {
  echo "$wanted" >"$data/$1.table"
  # shellcheck disable=SC2086
  launch "$1" "$binary" serve --id "$1" --nodes "$table" --data "$data/$1" ${ZABKEEPER_FLAGS:-} "${@:2}"
  echo "server $1 started (process $(cat "$data/$1.pid" "$data/$1.ended" 2>/dev/null), log $data/$1.log)"
}

# flags_of N prints what $ZABKEEPER_FLAGS has given to a running server.
flags_of() {
  local line
  line=$(command_line "$(pid "$1")")
  echo "${line#*"--data $data/$1"}"
}

# warn_of_flags names servers whose flags differ, because only some of them may demand logins.
warn_of_flags() {
  local n all
  all=$(for n in $(known); do ! running "$n" || echo "  server $n:$(flags_of "$n")"; done)
  if (($(cut -d: -f2- <<<"$all" | sort -u | wc -l) > 1)); then
    printf '%s\n' "warning: the servers run with different \$ZABKEEPER_FLAGS; to change that, stop them, and run this again" "$all" >&2
  fi
}

check_running() {
  local n
  for n in $numbers; do
    running "$n" || fail "server $n has ended; the last lines of its log:" "$(tail -n 5 "$data/$n.log")"
  done
}

# await_server ADDRESS SECONDS waits until one server serves, or the time is over. The next step reports what is wrong.
await_server() {
  local deadline=$((SECONDS + $2))
  until "$binary" status --local "$1" >/dev/null 2>&1 || ((SECONDS > deadline)); do
    check_running
    sleep 0.1
  done
}

# restore_source gives a new cluster the tree. It uses ports that no client knows, because clients would take the empty tree for the real one.
restore_source() {
  local n report port=$((9100 + RANDOM % 800))
  echo "the servers that stay may be no majority, so a new cluster takes over the znodes and sessions"
  for n in $numbers; do
    port=$((port + 1))
    while grep -qw $port <<<"$new_rows" || (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do port=$((port + 1)); done
    start "$n" --client-address "127.0.0.1:$port" >/dev/null
  done
  await_server "127.0.0.1:$port" 60
  report=$("$binary" backup restore --sessions "$data/source" "127.0.0.1:$port" 2>&1) ||
    fail "$report" "the new servers did not get the znodes, which are safe in $data/source" \
      "run this again, with \$ZABKEEPER_AUTH if the servers demand a login"
  grep 'data format' <<<"$report" >&2 || true
  stop all >/dev/null
  retire source
}

# start_all starts the missing servers, and then restarts the outdated ones one at a time, so that clients keep their service.
start_all() {
  local n process flags
  for n in $numbers; do
    if process=$(pid "$n"); then
      kill -CONT "$process" # kill.sh may have frozen it
      if is_current "$n"; then echo "server $n is already running (process $process)"; fi
    else
      start "$n"
    fi
  done
  for n in $numbers; do
    if is_current "$n" || ! running "$n"; then continue; fi
    echo "server $n restarts, because the table or the program has changed"
    flags=${ZABKEEPER_FLAGS-$(flags_of "$n")}
    stop "$n" >/dev/null
    ZABKEEPER_FLAGS=$flags start "$n"
    await_server "$(sed -n "s/^$n //p" <<<"$listed")" 10
  done
}

# is_settled: according to $status, the servers serve, and the members are those of the table.
is_settled() {
  local n
  for n in $numbers; do
    grep -qE "^$n +[^ ]+ +(leader|follower|observer|standalone)" <<<"$status" || return 1
  done
  grep -q "leads epoch" <<<"$status" && ! grep -q "node table" <<<"$status"
}

# check_members ends the script if a command has removed one of the servers. An unchanged table does not undo that.
check_members() {
  local n leader list
  leader=$(sed -n 's/ leads epoch .*//p' <<<"$status")
  [ -n "$leader" ] && [ "$(members)" = "$new_rows" ] && list=$("$binary" node list --server "$leader" 2>/dev/null) || return 0
  for n in $numbers; do
    grep -qE "^$n +[^ ]+ +(voter|observer)" <<<"$list" ||
      fail "server $n was removed from the cluster; run this without its row, and then with it if you want it back"
  done
}

# await_service waits until the cluster is settled, and leaves its report in $status.
await_service() {
  local began=$SECONDS
  while ((SECONDS - began < 60)); do
    status=$("$binary" status --nodes "$table" 2>/dev/null) || true
    check_running
    if is_settled; then return; fi
    if ((SECONDS - began > 2)); then check_members; fi
    sleep 0.1
  done
  fail "$status" "not ready after 60 s; see $data/*.log, or run this again"
}

case " ${1:-} ${2:-} " in *" --help "* | *" -h "*) usage; exit ;; esac
[ $# -ge 2 ] || { usage >&2; exit 2; }
given=$1 directory=$2
shift 2
[ -f "$given" ] || { echo "node table $given does not exist, or is no ordinary file; see --help" >&2; exit 2; }
build
binary=$(command -v "$binary") || fail "\$ZABKEEPER does not name a program"
"$binary" config check --nodes "$given" >&2
mkdir -p "$directory" || fail "the second argument must be a directory for the data; see --help"
data=$(data_path "$directory")
lock "$@"
table=$data/table.copy
listed=$(servers "$given")
numbers=${*:-$(cut -d' ' -f1 <<<"$listed")}
addresses=$(cut -d' ' -f2 <<<"$listed" | tr '\n' ,)
addresses=${addresses%,}
new_rows=$(rows "$given")
wanted=$(echo "program $(cksum <"$binary")" && echo "$new_rows")

if grep -q ':0$' <<<"$listed"; then fail "a row of $given has no client_port; this script needs one for each server"; fi
for n in $numbers; do is_current "$n" || check_addresses "$n"; done

if [ $# -eq 0 ]; then
  prepare_change
elif [ -d "$data/source" ]; then
  fail "a change of the table is unfinished; run this without numbers"
fi
cat "$given" >"$table.$$"
mv "$table.$$" "$table"
echo "$table" >"$data/table"
printf 'export PATH=%q:"$PATH" ZABKEEPER_SERVERS=%s\n' "$(cd "$(dirname "$binary")" && pwd)" "'$addresses'" >"$data/env"
if [ -d "$data/source" ]; then restore_source; fi
start_all
await_service
if [ $# -eq 0 ]; then finish_change; fi
warn_of_flags
printf 'to point your shell to these servers: . %q\n' "$directory/env"
echo "$status"
