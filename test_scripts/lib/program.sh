# Finds or builds the program, and asks it questions. The caller sets $here to the folder test_scripts.

own_rows= # rows that are this machine's whatever their addresses are, separated by commas
adviser_is_0_10=false

fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

usage_error() {
  echo "$1" >&2
  exit 2
}

# has_source fails in a release's archive or package.
has_source() {
  [ -e "$here/../go.mod" ]
}

# default_directory prints where the data is if no argument says so. Users cannot write to the folders of a package.
default_directory() {
  if [ -n "${DATA:-}" ] || [ -w . ] || [ -w run ] || has_source; then
    echo "${DATA:-run}"
  else
    echo ~/.local/state/zabkeeper/run
  fi
}

can_build() {
  command -v go >/dev/null && command -v make >/dev/null
}

build() {
  if [ ! -x "$here/../bin/zabkeeper" ]; then
    echo "building bin/zabkeeper, which takes a minute or two the first time" >&2
  elif ! has_source; then
    return
  elif ! can_build; then
    echo "using bin/zabkeeper as it is, because Go or make is missing" >&2
    return
  fi
  # With git's state in the program, any new file in the checkout would restart the servers.
  GOFLAGS="$(GOTOOLCHAIN=local go env GOFLAGS 2>/dev/null) -buildvcs=false" make -s -C "$here/.." --no-print-directory build >&2 ||
    fail "the build has failed; to run a program that is already built, name it in \$ZABKEEPER"
}

can_answer() {
  "$1" launcher --id 0 >/dev/null 2>&1
}

# find_programs sets $program, which the servers run, and $adviser, which answers our questions. They differ only if
# $ZABKEEPER names a release before 0.11.0.
find_programs() {
  program=${ZABKEEPER:-$here/../bin/zabkeeper}
  program=$(command -v "$program") || fail "$program is not a program; check \$ZABKEEPER, or run 'make build'"
  for adviser in "$program" "$here/../bin/zabkeeper"; do
    if can_answer "$adviser"; then return; fi
  done
  if [ -z "$own_rows" ] && "$program" launcher >/dev/null 2>&1; then
    adviser=$program
    adviser_is_0_10=true
    return
  fi
  build
  can_answer "$adviser" || fail "bin/zabkeeper is older than these scripts; run 'make build'"
}

# ask QUESTION [NUMBER...] asks about the node table $table and the directory $data. The answer has one item on each
# line. If the program refuses, it tells the user why, and fails. README.md lists the questions.
ask() {
  if $adviser_is_0_10; then
    ask_0_10 "$@"
    return
  fi
  "$adviser" launcher "$@" --nodes "$table" --data "$data" --script "$here/run3.sh" ${own_rows:+--id "$own_rows"}
}

# ask_0_10 is ask for release 0.10.0, which knows no servers behind NAT.
ask_0_10() {
  local question=$1
  shift
  case $question in
    indirect) return 0 ;;
    direct-addresses) question=addresses ;;
  esac
  "$adviser" launcher "$question" "$@" --nodes "$table" --data "$data"
}
