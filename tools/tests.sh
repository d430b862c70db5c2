#!/usr/bin/env bash
# 'make test': the tests that need only Go and make. They write to this folder, Go's caches and temporary files.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/steps.sh
export ZABKEEPER_TESTS=go # skips what needs root or other programs, even if this machine has them

step "download Go modules"
go mod download

step "formatting"
unformatted=$(find . -path ./bin -prune -o -name '*.go' -exec "$(go env GOROOT)/bin/gofmt" -l {} +)
[ -z "$unformatted" ] || { echo "these files need gofmt: $unformatted" >&2; exit 1; }

step "layout and unit tests"
go test -vet=off -p 4 -timeout 15m $(unit_packages) # some tests wait, so more packages than processors run at a time

vet_and_simulate() {
  go vet ./...
  bin/zabkeeper simulate --from 1 --seeds 10 # in each mode
}

step "the scripts"
make --no-print-directory build
start_in_idle_time vet_and_simulate
./test_scripts/ordered_test.sh
./test_scripts/scripts_test.sh
PHASE=2 ./test_scripts/phases.sh

step "real clusters"
go test -vet=off -count=1 -p 4 -timeout 15m ./systemtest/{members,operating,recipes,released}

step "vet and simulator seeds"
await_idle_time

step "passed"
cat <<'END'
make test ran the unit tests, simulator seeds, the scripts, and real clusters.
make test-all adds the linter, the race detector, more seeds and mutants, other systems, upgrades from earlier versions,
ZooKeeper's own clients and server, packages, the manual's commands, applications, and network faults. It needs Debian and root.
END
