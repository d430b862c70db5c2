# What start_servers.sh and signal_servers.sh know about the servers' processes. They set $here and $data. It needs
# neither /proc, ps nor setsid, and works with the bash 3.2 of macOS.
binary=${ZABKEEPER:-$here/../bin/zabkeeper}

# data_path DIRECTORY prints the absolute path that its servers have in their command lines. A symbolic link may give it several.
data_path() {
  local known
  known=$(dirname "$(cat "$1/table" 2>/dev/null)")
  if [ "$known" != . ] && [ "$known" -ef "$1" ]; then echo "$known"; else (cd "$1" && pwd); fi
}

# launch N COMMAND...: runs server N in a process group of its own, so that neither Ctrl-C nor a closed terminal ends it.
# The shell around the server removes N.pid when the server ends.
launch() {
  local n=$1 i
  shift
  forget "$n"
  rm -f "$data/$n.ended"
  (
    set -m
    (
      set +em
      trap '' HUP
      "$@" &
      server=$!
      echo $server >"$data/$n.pid"
      wait $server
      if [ "$(cat "$data/$n.pid" 2>/dev/null)" = $server ]; then mv "$data/$n.pid" "$data/$n.ended" 2>/dev/null; fi
    ) >>"$data/$n.log" 2>&1 </dev/null &
    echo $! >"$data/$n.shell"
  )
  for ((i = 0; i < 1000; i++)); do
    if pid "$n" >/dev/null || [ -e "$data/$n.ended" ]; then return; fi
    sleep 0.01
  done
}

# forget N removes N.pid of a server that has ended. It first waits for the shell around that server, which could otherwise
# remove the file of the next one.
forget() {
  local i
  for ((i = 0; i < 500; i++)); do
    [ -e "$data/$1.pid" ] || break
    kill -0 "$(cat "$data/$1.shell" 2>/dev/null)" 2>/dev/null || break
    sleep 0.01
  done
  rm -f "$data/$1.pid" "$data/$1.shell"
}

# command_line PID prints nothing if the system does not show it.
command_line() { { tr '\0' ' ' <"/proc/$1/cmdline" || ps -ww -o args= -p "$1"; } 2>/dev/null || true; }

# pid N prints the process ID of server N, and fails if it does not run. After a reboot, the ID may be that of another
# program, so it compares the command line wherever the system shows it.
pid() {
  local p
  p=$(cat "$data/$1.pid" 2>/dev/null) && kill -0 "$p" 2>/dev/null || return 1
  case "$(command_line "$p") " in
    " " | *"--data $data/$1 "*) echo "$p" ;;
    *) return 1 ;;
  esac
}
