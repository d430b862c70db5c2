# What tests.sh and all_tests.sh share. They source it in the project's root.

# Tests and 'make build' compile with the same options, so that they share Go's cache. Only the race detector needs cgo.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS CGO_ENABLED=0
export RAPID_SEED=${RAPID_SEED:-1} # property-based tests draw the same cases in each run
exec </dev/null

step() { printf '\n== %s (%dm%02ds)\n' "$*" $((SECONDS / 60)) $((SECONDS % 60)); }

# unit_packages prints the packages whose tests start no other program.
unit_packages() { go list ./... | grep -vE '/(systemtest|tools)/'; }

# start_in_idle_time runs a function at the lowest priority. Tests with real servers mostly wait, so checks that only compute fit beside
# them. Only one such function can run at a time.
start_in_idle_time() {
  idle_output=$(mktemp)
  export -f "$1"
  set -m # gives it a process group, which ends if this script fails first
  nice -n 19 bash -euo pipefail -c "$1" >"$idle_output" 2>&1 &
  idle_pid=$!
  set +m
  trap 'kill -- -$idle_pid 2>/dev/null || true; rm -f "$idle_output"' EXIT
}

# await_idle_time waits for that function, prints its output, and returns its status.
await_idle_time() {
  local status=0
  wait "$idle_pid" || status=$?
  trap - EXIT
  cat "$idle_output"
  rm "$idle_output"
  return $status
}
