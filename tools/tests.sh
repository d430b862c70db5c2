#!/usr/bin/env bash
# 'make test': the quick tests that need only Go and make. They write to this folder, Go's caches and temporary files.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/steps.sh
export ZABKEEPER_TESTS=go # skips what needs root or other programs, even if this machine has them

step "download Go modules"
go mod download

step "formatting"
unformatted=$(find . -path ./bin -prune -o -name '*.go' -exec "$(go env GOROOT)/bin/gofmt" -l {} +)
[ -z "$unformatted" ] || { echo "these files need gofmt: $unformatted" >&2; exit 1; }

step "build"
make --no-print-directory build
link_program
go list -export -test -deps $(unit_packages) >/dev/null # compiles the tests now, because that would starve the clusters

# The scripts and the real clusters mostly wait, so they run beside the unit tests, which mostly compute.
scripts() {
  ./test_scripts/ordered_test.sh
  ./test_scripts/scripts_test.sh
  PHASE=2 ./test_scripts/phases.sh
}
clusters() {
  # The part 'clusters' of '.ci/run --full' has all tests of these packages.
  go test -vet=off -count=1 -p 2 -run '^Test(WithoutANodeTable|AllServersMove|PathIsRestoredWhateverItsACLs|ChatProgram)$' \
    ./systemtest/{members,operating,recipes}
}
scripts_and_clusters() {
  clusters
  scripts
}
in_background scripts_and_clusters >bin/test/clusters.log 2>&1
clusters_pid=$!

# The simulator only computes, and no timeout depends on it, so it has a low priority. At the lowest, it would starve on a busy machine.
in_background nice -n 10 bin/zabkeeper simulate --from 7 --seeds 2 >bin/test/simulator.log 2>&1
simulator_pid=$!

# All steps run to their end, so that one failure does not hide another.
failed=false

# await PID LOG waits for a command in the background, and prints its output.
await() {
  wait "$1" || failed=true
  cat "$2"
}

# with_tests PACKAGE... prints those that have tests. 'go test' would print a line for each of the others.
with_tests() { go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' "$@"; }

step "layout and unit tests"
# Some tests wait, so more run at a time than there are processors.
go test -vet=off -p 3 -parallel 8 -timeout 15m $(with_tests $(unit_packages)) | tee bin/test/units.log || failed=true

step "real clusters, and the scripts"
await $clusters_pid bin/test/clusters.log

step "simulator seeds in each mode"
await $simulator_pid bin/test/simulator.log

if $failed; then
  step "FAILED; the reasons are above"
  exit 1
fi

step "passed"
cat <<'END'
make test ran the quick unit tests, simulator seeds, the scripts, and real clusters.
make test-all adds the long tests, the linter, the race detector, more seeds and mutants, other systems, upgrades from earlier versions,
ZooKeeper's own clients and server, packages, the manual's commands, applications, and network faults. It needs Debian and root.
END
echo "$(cat bin/test/{units,clusters}.log | grep -c '^ok[[:space:]].*/zabkeeper') packages passed"
