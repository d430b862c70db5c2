# Starts, finds and signals the servers' processes. It needs neither /proc, ps nor setsid.

# use_directory DATA_DIR sets $data to its absolute path, and $started_in to the path in its servers' command lines.
# They differ only if the directory was renamed.
use_directory() {
  data=$(cd "$1" && pwd)
  started_in=$data
  [ -s "$data/table" ] || return 0
  started_in=$(dirname "$(cat "$data/table")")
  if [ "$started_in" -ef "$data" ]; then
    data=$started_in # a symbolic link gives it several paths
  elif [ -e "$started_in" ]; then
    started_in=$data # this is a copy, whose process IDs belong to the original
  fi
}

# command_line PID prints nothing if the system does not show it.
command_line() {
  { tr '\0' ' ' <"/proc/$1/cmdline" || ps -ww -o args= -p "$1"; } 2>/dev/null || true
}

# pid_of N prints the process ID of server N, and fails if it does not run. After a reboot, or if machines share
# $data, the ID may be another program's, so it compares the command line wherever the system shows it.
pid_of() {
  local pid
  pid=$(cat "$data/$1.pid" 2>/dev/null) || return 1
  kill -0 "$pid" 2>/dev/null || return 1
  case "$(command_line "$pid") " in
    " ") [ -z "$(command_line $$)" ] && echo "$pid" ;; # otherwise it is a zombie, or a thread of the kernel
    *"--data $data/$1 "* | *"--data $started_in/$1 "*) echo "$pid" ;;
    *) return 1 ;;
  esac
}

is_running() {
  pid_of "$1" >/dev/null
}

running_servers() {
  local file n
  for file in "$data"/*.pid; do
    n=$(basename "$file" .pid)
    if is_running "$n"; then echo "$n"; fi
  done
}

# launch N COMMAND... runs server N in a process group of its own, so that Ctrl-C does not end it.
launch() {
  local n=$1 i
  forget "$n"
  rm -f "$data/$n.ended"
  (
    set -m
    supervise "$@" >>"$data/$n.log" 2>&1 </dev/null &
    echo $! >"$data/$n.shell"
  )
  for ((i = 0; i < 1000; i++)); do
    if is_running "$n" || [ -e "$data/$n.ended" ]; then return; fi
    sleep 0.01
  done
}

# supervise N COMMAND... keeps the server's process ID in N.pid, and renames that file when the server ends.
supervise() {
  local n=$1 pid watchdog
  shift
  set +em
  trap '' HUP # the terminal may close
  "$@" &
  pid=$!
  echo "$pid" >"$data/$n.pid"
  kill_when_unrecorded "$n" "$pid" &
  watchdog=$!
  wait "$pid"
  kill "$watchdog" 2>/dev/null
  if is_recorded "$n" "$pid"; then mv "$data/$n.pid" "$data/$n.ended"; fi
}

# is_recorded N PID succeeds if N.pid has that process ID.
is_recorded() {
  local recorded
  read -r recorded 2>/dev/null <"$data/$1.pid" && [ "$recorded" = "$2" ]
}

# kill_when_unrecorded N PID ends a server that kill.sh could no longer find, as after 'rm -rf run'. KILL also ends a
# frozen server, and loses no acknowledged write.
kill_when_unrecorded() {
  while kill -0 "$2" 2>/dev/null; do
    if ! is_recorded "$1" "$2"; then
      echo "killing server $1, because $data/$1.pid was removed or renamed"
      kill -KILL "$2"
      return
    fi
    sleep 1
  done
}

# forget N removes N.pid of a server that has ended. It first waits for the supervising shell, which could otherwise
# rename the file of the next server.
forget() {
  local i
  for ((i = 0; i < 500; i++)); do
    [ -e "$data/$1.pid" ] || break
    kill -0 "$(cat "$data/$1.shell" 2>/dev/null)" 2>/dev/null || break
    sleep 0.01
  done
  rm -f "$data/$1.pid" "$data/$1.shell"
}

# signal_server N SIGNAL sends the signal. After KILL and TERM, it waits until the server has ended.
signal_server() {
  local n=$1 signal=$2 pid deadline=$((SECONDS + 30))
  pid=$(pid_of "$n") || return 0 # it has just ended by itself
  kill "-$signal" "$pid" || ! is_running "$n"
  echo "server $n: $signal (process $pid)"
  case $signal in
    STOP | CONT) return ;;
    TERM) kill -CONT "$pid" 2>/dev/null || true ;; # a frozen server cannot end
  esac
  while is_running "$n"; do
    ((SECONDS < deadline)) || fail "server $n is still running after 30 s; try 'kill.sh $n KILL'"
    sleep 0.05
  done
  forget "$n"
}

# signal_all SIGNAL
signal_all() {
  local n
  for n in $(running_servers); do
    signal_server "$n" "$1"
  done
}
