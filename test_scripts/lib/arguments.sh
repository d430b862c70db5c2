# Reads the arguments of start_servers.sh.

usage() {
  cat <<'USAGE'
usage: run3.sh [NODE_TABLE [DATA_DIR]] [--id NUMBER[,NUMBER...]]
       run5.sh [NODE_TABLE [DATA_DIR]] [--id NUMBER[,NUMBER...]]

Runs this machine's servers of the node table, and prints their status. In a
clone, it builds the program first. If the table has several machines, run this
on each of them. The znodes stay if the table changes. kill.sh stops the
servers.

NODE_TABLE is test_scripts/nodes3.txt or nodes5.txt by default. Each row is:
  number IP server_port leader_port client_port

--id says which rows are this machine's. You need it behind NAT, or if the
machine's name resolves to 127.0.1.1; its servers then listen on all addresses.

DATA_DIR is $DATA, or run by default. If a release's scripts cannot write to
the current directory, they use ~/.local/state/zabkeeper/run. It gets:
  env              source it to point your shell to these servers
  N, N.log, N.pid  the data, the log and the process ID of server N
  retired          data directories that are no longer in use

$ZABKEEPER_FLAGS has more flags for the servers that this run starts. If it is
unset, a server that restarts for a new program keeps its flags.
$ZABKEEPER names a program to run instead of building one.
USAGE
}

# read_arguments ARGUMENT... sets $table, $directory, $own_rows (from --id) and $only (the numbers after DATA_DIR).
read_arguments() {
  local default_table= words=()
  only=
  while [ $# -gt 0 ]; do
    case $1 in
      -h | --help)
        usage
        exit
        ;;
      --default)
        default_table=$2
        shift
        ;;
      --id)
        add_own_rows "${2:-}"
        shift
        ;;
      --id=*) add_own_rows "${1#--id=}" ;;
      *) words+=("$1") ;;
    esac
    shift
  done
  table=${words[0]:-$default_table}
  directory=${words[1]:-$(default_directory)}
  if [ -z "$default_table" ]; then
    [ ${#words[@]} -ge 2 ] || usage_error "$(usage)"
    only=${words[*]:2}
  elif [ ${#words[@]} -gt 2 ]; then # no error, because a sourced run3.sh may get the arguments of its caller
    echo "warning: ignoring the arguments after DATA_DIR; name a row with --id," \
      "and put the servers' flags in \$ZABKEEPER_FLAGS" >&2
  fi
  [ -f "$table" ] || usage_error "node table $table does not exist, or is no ordinary file; see --help"
}

add_own_rows() {
  [[ $1 =~ ^[0-9]+(,[0-9]+)*$ ]] || usage_error "--id $1: give the number of this machine's row in the node table"
  own_rows=${own_rows:+$own_rows,}$1
}
