# What tests.sh and all_tests.sh share. They source it in the project's root.

# Tests and 'make build' compile with the same options, so that they share Go's cache. Only the race detector needs cgo.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS CGO_ENABLED=0
export RAPID_SEED=${RAPID_SEED:-1} # property-based tests draw the same cases in each run
exec </dev/null

step() { printf '\n== %s (%dm%02ds)\n' "$*" $((SECONDS / 60)) $((SECONDS % 60)); }

# unit_packages prints the packages whose tests start no other program.
unit_packages() { go list ./... | grep -vE '/(systemtest|tools)/'; }
