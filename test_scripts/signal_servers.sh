#!/usr/bin/env bash
# Does the work of kill.sh, which says what the arguments mean.
#
#   signal_servers.sh DATA_DIR [WHICH] [SIGNAL]
set -euo pipefail
unset CDPATH
here=$(cd "$(dirname "$0")" && pwd)
data=$1 which=${2:-all}
usage="usage: [DATA=DIR] kill.sh [NUMBER | leader | all] [KILL | TERM | STOP | CONT]"
[ $# -le 3 ] || { echo "$usage" >&2; exit 2; }
case $which in -h | --help) echo "$usage"; exit ;; esac
case $which in all | leader) ;; *[!0-9]*) echo "$which: use a server number, leader or all" >&2; exit 2 ;; esac
[ -d "$data" ] || { echo "no servers were started in $data; set DATA to their directory" >&2; exit 1; }
. "$here/processes.sh"
data=$(data_path "$data")
if [ "$which" = all ]; then signal=${3:-TERM}; else signal=${3:-KILL}; fi
case $signal in KILL | TERM | STOP | CONT) ;; *) echo "signal $signal: use KILL, TERM, STOP or CONT" >&2; exit 2 ;; esac

# end N sends the signal to server N. After KILL and TERM it waits until the process has ended.
end() {
  local n=$1 p i
  p=$(pid "$n") || { echo "server $n is not running"; return 1; }
  kill "-$signal" "$p"
  echo "server $n: $signal (process $p)"
  case $signal in
    KILL | TERM)
      [ "$signal" = KILL ] || kill -CONT "$p" 2>/dev/null || true # a stopped server cannot end
      for ((i = 0; i < 600; i++)); do
        if ! pid "$n" >/dev/null; then forget "$n"; return 0; fi
        sleep 0.05
      done
      echo "server $n is still running after 30 s; try KILL" >&2
      return 1
      ;;
  esac
}

case $which in
  all)
    for f in "$data"/*.pid; do
      [ -e "$f" ] || continue
      n=$(basename "$f" .pid)
      if pid "$n" >/dev/null; then end "$n"; else rm -f "$f"; fi
    done
    ;;
  leader)
    [ -n "$(cat "$data"/*.pid 2>/dev/null)" ] || { echo "no server is running" >&2; exit 1; }
    while ((SECONDS < 15)); do # the last one may just have died
      n=$("$binary" status --nodes "$(cat "$data/table")" -o json 2>/dev/null | sed -n 's/.*"leader":{"number":\([0-9]*\).*/\1/p' | head -1) || true
      [ -z "$n" ] || break
      sleep 0.1
    done
    [ -n "$n" ] || { echo "there is no leader" >&2; exit 1; }
    end "$n"
    ;;
  *) end "$which" ;;
esac
