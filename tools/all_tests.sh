#!/usr/bin/env bash
# What 'make test-all' adds to 'make test'. It installs and downloads everything first, so that no test waits for that.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/steps.sh
export ZABKEEPER_TESTS=all # a test fails if something is missing

simulate_and_cross_compile() {
  bin/zabkeeper simulate --from 11 --seeds 40 # in each mode; 'simulate --minutes 5' tries new ones
  local unoptimized='-gcflags=all=-N -l -dwarf=false' # nothing runs this code
  GOOS=darwin GOARCH=arm64 go vet "$unoptimized" ./node/...
  for system in windows freebsd; do GOOS=$system go build "$unoptimized" . ./embedded ./client/... ./examples/...; done
}
start_in_idle_time simulate_and_cross_compile

step "install Debian's packages"
./systemtest/install.sh

step "lint, and download tools"
./systemtest/download.sh &
downloads=$!
make --no-print-directory lint
wait $downloads

step "exported Go names of the last release"
make --no-print-directory exports

step "unit tests with the race detector"
# The detector makes code ten times slower, and finds nothing in a single goroutine. The simulator runs each seed in one, and the
# layout test only reads. The other packages that are left out come back as soon as they or their tests start a goroutine.
sequential='node/sim|internal/layout'
for package in election node/clients node/engine node/replica; do
  grep -qE '^\s*go |\.Go\(|AfterFunc' $package/*.go || sequential+="|$package"
done
# These tests of tree are long and sequential. They only get the check of unsafe pointers that comes with the detector.
long='^Test(DeadTextIsGivenBack|NoTransactionExceedsItsBudget|BytesFollowTheHeap|MemoryOfWatches|ReadsAreBounded|PathIndexClosesGaps)$'
CGO_ENABLED=1 go test -vet=off -race -p 3 -timeout 15m -skip "$long" $(unit_packages | grep -vE "/zabkeeper/($sequential)$")
go test -vet=off -gcflags=-d=checkptr -run "$long" ./tree

step "a few mutants that the simulator must catch"
go test -vet=off -count=1 -v -run 'TestMutants$/^M(5|16|22|27|47)$' ./node/sim -simulator-first -mutant-seeds 15

step "the load generator for etcd, and the Kubernetes manifests (separate modules)"
for module in tools/etcdload tools/manifests; do (cd $module && go vet ./... && go test -vet=off -count=1 ./...); done

step "the documentation's website, and its links"
make --no-print-directory site

step "the README's lines in zsh"
./test_scripts/ordered_test.sh

step "real processes and other clients"
# 'make test' has run all of members and released, and recipes but for kazoo. Servers mostly wait, so three packages run at a time.
# migration takes longest, so it starts first. Otherwise it would run alone at the end.
others=$(go list ./systemtest/... ./tools/... | grep -vE 'systemtest/(faults|members|migration|recipes|released)$')
go test -vet=off -count=1 -timeout 25m -p 3 ./systemtest/migration $others
go test -vet=off -count=1 -run Kazoo ./systemtest/recipes

step "some of the own tests of ZooKeeper's client and of go-zookeeper"
make --no-print-directory upstream ONLY=zookeeper,go-zookeeper \
  GROUP='\.(WatcherFunc|PersistentWatcher|MultiAsyncTransaction|Stat)Test|Integration_(Create|Multi|GetSetACL|Auth|ChildWatch|Lock)'

step "two applications: Dubbo and tooz"
go test -vet=off -count=1 -short -v -run Applications ./systemtest/applications -applications Dubbo,tooz

step "faults on real processes"
go test -vet=off -count=1 -timeout 10m -v ./systemtest/faults | grep --line-buffered -vE '^=== (RUN|PAUSE|CONT)'

step "more simulator seeds, and other systems"
await_idle_time

step "passed"
