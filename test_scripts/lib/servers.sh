# Starts servers, and waits for them. It uses the variables that step 3 of start_servers.sh sets.

# check_ports [N...] fails if another program has a port of these servers.
check_ports() {
  local n running=
  for n in $(running_servers); do
    running="$running --running $n"
  done
  ask check-ports "$@" $running
}

# start_server N [FLAG...]
start_server() {
  local n=$1 listen=
  shift
  if grep -qx "$n" <<<"$indirect_numbers"; then listen=--all-addresses; fi
  echo "$setup" >"$data/$n.table"
  launch "$n" "$program" serve --id "$n" $listen --nodes "$table" --data "$data/$n" "$@"
  echo "server $n started (process $(cat "$data/$n.pid" "$data/$n.ended" 2>/dev/null), log $data/$n.log)"
}

# is_current N succeeds if server N was started with this program and these rows.
is_current() {
  [ "$(cat "$data/$1.table" 2>/dev/null)" = "$setup" ]
}

# restart_server N keeps the server's flags, unless $ZABKEEPER_FLAGS is set.
restart_server() {
  local flags=${ZABKEEPER_FLAGS-$(flags_of "$1")}
  signal_server "$1" TERM >/dev/null
  start_server "$1" $flags
  await 10 all_serve "$1" || true # it may need the next servers to restart, too
}

# flags_of N prints what $ZABKEEPER_FLAGS has given to a running server.
flags_of() {
  local line
  line=$(command_line "$(pid_of "$1")")
  echo ${line#*"--data $data/$1"}
}

# warn_of_flags reports flags that not all servers have: some might demand logins, and others not.
warn_of_flags() {
  local n expected differ=false
  [ -n "$(command_line $$)" ] || return 0 # this system does not show flags
  set -- $(running_servers)
  expected=$(echo ${ZABKEEPER_FLAGS-$(flags_of "$1")})
  for n in "$@"; do
    [ "$(flags_of "$n")" = "$expected" ] || differ=true
  done
  $differ || return 0
  echo "warning: servers that were already running have different \$ZABKEEPER_FLAGS;" \
    "to change that, run kill.sh, and then this again"
  for n in "$@"; do
    echo "  server $n: '$(flags_of "$n")'"
  done
}

# await SECONDS COMMAND... repeats the command until it succeeds, and fails when the time is over. It ends the script
# if one of our servers has ended.
await() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@"; do
    check_running
    ((SECONDS < deadline)) || return 1
    sleep 0.1
  done
  check_running
}

check_running() {
  local n
  for n in $numbers; do
    is_running "$n" || fail "server $n has ended; the last lines of its log:" "$(tail -n 5 "$data/$n.log")"
  done
}

# all_serve N... succeeds if these servers serve clients, for which they need a leader.
all_serve() {
  local missing
  missing=$(ask not-serving "$@") || exit
  [ -z "$missing" ]
}

# all_settled N... also demands that the cluster has finished changing its members.
all_settled() {
  local missing
  missing=$(ask not-settled "$@") || exit
  [ -z "$missing" ]
}

print_status() {
  local servers=(--nodes "$table")
  [ -z "$indirect_numbers" ] || servers=("$(echo $(ask direct-addresses) | tr ' ' ,)")
  "$program" status "${servers[@]}" 2>/dev/null || true
}

# await_cluster is the wait for a cluster on this machine.
await_cluster() {
  local n
  if await 3 all_settled $numbers; then return; fi
  if $owns_cluster && [ "$change" = none ]; then # an unchanged table does not undo 'zabkeeper node remove'
    for n in $(ask removed); do
      fail "server $n was removed from the cluster; run this without its row, and then with it if you want it back"
    done
  fi
  await 57 all_settled $numbers || fail "$(print_status)" "not ready after 60 s; see $data/*.log, or run this again"
}

# await_other_machines N... names those of these servers that do not answer, and waits until ours serve.
await_other_machines() {
  local n
  for n in $(ask down "$@"); do
    echo "waiting for server $n at $(ask addresses "$n");" \
      "run this with the same table${own_rows:+ and --id $n} on its machine"
  done
  await 60 all_serve $numbers ||
    fail "$(print_status)" "not ready after 60 s: a new cluster needs all its voters, and an existing one a majority" \
      "this machine's servers keep running, and will serve as soon as the others have started"
  echo "clients connect to the table's addresses, not to 127.0.0.1:" $addresses
}
