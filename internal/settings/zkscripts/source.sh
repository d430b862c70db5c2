# shellcheck shell=bash disable=SC1090
# Arguments: the directory of --config or "", the command of zkServer.sh, and the files to source. Prints NAME=VALUE for each
# variable, and then "end", with a zero byte after each.
_files=("${@:3}")
set -- ${1:+--config "$1"} "$2"
: "${ZOOKEEPER_PREFIX:=$ZOOBINDIR/..}"

# zkEnv.sh exits if it finds no Java.
java() { :; }

# Root stops at the first command of an included file that belongs to another user.
if [[ ${_guarded-} == true ]]; then
  exec {_result}>&1
  set -o functrace
  trap '[[ ! -f ${BASH_SOURCE[0]-} || -O ${BASH_SOURCE[0]} ]] || { printf "foreign %s" "${BASH_SOURCE[0]}" >&"$_result"; kill -9 $$; exit; }' DEBUG
fi

for _file in "${_files[@]}"; do
  . "$_file" >&2
done

set +eu
unset IFS
if [[ $1 == --config && ! $ZOOCFGDIR -ef $2 ]]; then
  printf 'config ignored'
  exit
fi
for _name in "${!ZOO@}" "${!KAFKA_@}" JAVA_OPTS SERVER_JVMFLAGS JVMFLAGS EXTRA_ARGS; do
  printf '%s=%s\0' "$_name" "${!_name}"
done
# Java reads these itself, so they count only if they are exported.
for _name in JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS; do
  case $(declare -p "$_name" 2>/dev/null) in
    "declare -x "* | "declare -rx "*) printf '%s=%s\0' "$_name" "${!_name}" ;;
  esac
done
printf 'end\0'
