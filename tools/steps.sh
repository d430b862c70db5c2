# What tests.sh and .ci/run share. They source it in the project's root.

# Tests and 'make build' compile with the same options, so that they share Go's cache. Only the race detector needs cgo.
# Debugging information would cost the compiler a seventh of its time.
GOFLAGS="$(go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false"
export GOFLAGS CGO_ENABLED=0
exec </dev/null

# minutes SECONDS prints a duration.
minutes() { printf '%dm%02ds' $(($1 / 60)) $(($1 % 60)); }

step() { printf '\n== %s (%s)\n' "$*" "$(minutes $SECONDS)"; }

# unit_packages prints the packages whose tests start no other program.
unit_packages() { go list ./... | grep -vE '/(systemtest|tools)/'; }

# link_program builds the program that all system tests share. Without it, each package links its own.
test_program=$PWD/bin/test/zabkeeper
link_program() {
  export ZABKEEPER_TEST_PROGRAM=$test_program
  go build -o "$ZABKEEPER_TEST_PROGRAM" .
}

# in_background COMMAND... starts a command in a process group of its own, which is ended if this script ends first. $! is its process.
in_background() {
  set -m
  "$@" &
  set +m
}
end_background() {
  local group
  for group in $(jobs -p); do kill -- "-$group" 2>/dev/null || true; done
}
trap end_background EXIT
