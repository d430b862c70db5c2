# The parts of .ci/run, which sources this file in the project's root. Part NAME is the function part_NAME, and stops at its first failure.

# These parts have timeouts, and mostly wait for real processes. The longest come first, so that none runs alone at the end.
waiting_parts=(migration installing compatibility race clients upgrades system clusters faults long site)

# These parts only compute, so they run at the lowest priority.
computing_parts=(lint simulator vet exports cost platforms)

# system_packages are those that have a part. Part 'system' runs all others, so a new package cannot be forgotten.
system_packages='migration|installing|compatibility|clients|upgrades|faults|members|operating|recipes|released'

# go_test is 'go test' with a summary that names each skipped test and its reason.
go_test() { "$top/bin/tools/gotestsum" --format pkgname --format-hide-empty-pkg --jsonfile "$(mktemp "$logs/$part.XXXX.json")" -- -vet=off "$@"; }

system_test() { go_test -count=1 -timeout 25m "$@"; }

# The README's test command. Root could hide a fault, so root runs it as nobody, in a copy of the checkout and with that user's own caches.
part_test() {
  if [ "$(id -u)" != 0 ]; then
    make test
    return
  fi
  local home=/var/cache/zabkeeper-tests
  install -d -o nobody "$home"
  copy=$(mktemp -d)
  trap 'rm -rf "$copy"' EXIT
  tar -c --exclude=./{.git,bin,run,data} . | tar -x -C "$copy"
  chown -R nobody "$copy"
  cd "$copy"
  setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups \
    env -u GOCACHE -u GOMODCACHE -u GOPATH -u XDG_CACHE_HOME -u XDG_CONFIG_HOME -u ZABKEEPER_TEST_PROGRAM \
    HOME="$home" USER=nobody GOPROXY="$(go env GOPROXY)" make test
}

part_lint() { GOGC=400 GOMEMLIMIT=3GiB make --no-print-directory lint; }

part_vet() { go vet ./...; }

part_exports() { make --no-print-directory exports; }

part_cost() { make --no-print-directory cost; }

part_race() {
  # The detector makes code ten times slower, and finds nothing in a single goroutine. The simulator runs each seed in one, and the
  # layout test only reads. The other packages that are left out come back as soon as they or their tests start a goroutine.
  local package sequential='node/sim|internal/layout'
  for package in election node/clients node/engine node/replica; do
    grep -qE '^\s*go |\.Go\(|AfterFunc' $package/*.go || sequential+="|$package"
  done
  # These tests of tree are long and sequential. They only get the check of unsafe pointers that comes with the detector.
  local long='^Test(UnusedBytesAreReclaimed|NoTransactionExceedsItsBudget|BytesFollowTheHeap|MemoryOfWatches|ReadsAreBounded|PathIndexClosesGaps)$'
  # These tests are about sizes, and would take minutes with the detector. The parts 'test' and 'long' run them.
  local large='^Test(ImportKeepsTheOrderOfALongUsedQueue|MoreChildrenThanAReplyHolds|EndlessNodeIsRefused)$'
  CGO_ENABLED=1 go_test -race -p 2 -parallel 4 -timeout 15m -skip "$long|$large" $(unit_packages | grep -vE "/zabkeeper/($sequential)$")
  go_test -gcflags=-d=checkptr -run "$long" ./tree
}

# The unit tests that 'make test' skips, except for the simulator's.
part_long() {
  local folders
  folders=$(grep -rlE --include='*_test.go' --exclude-dir={bin,systemtest,tools} "^func $long_tests\(" . | xargs dirname | sort -u)
  system_test -p 2 -run "^$long_tests\$" $(grep -vxF ./node/sim <<<"$folders")
}

# More seeds in each mode, and a few mutants that the simulator must catch. TestSeeds has seeds 1 to 6, and 'make test' has 7 and 8.
part_simulator() {
  export GOGC=off GOMEMLIMIT=1500MiB # nearly all of its heap is garbage
  go_test -count=1 -timeout 0 -run "^$long_tests\$" ./node/sim
  "$ZABKEEPER_TEST_PROGRAM" simulate --from 9 --seeds 42 # 'simulate --minutes 5' tries new ones
  unset GOGC GOMEMLIMIT # the mutants mostly compile
  go_test -count=1 -timeout 0 -run 'TestMutants$/^M(5|16|22|27|47)$' ./node/sim -simulator-first -mutant-seeds 15
}

part_platforms() {
  local system unoptimized='-gcflags=all=-N -l -dwarf=false' # nothing runs this code
  GOOS=darwin GOARCH=arm64 go vet "$unoptimized" ./node/...
  for system in windows freebsd; do
    GOOS=$system go build "$unoptimized" . ./embedded ./client/... ./examples/...
  done
}

# The documentation's website, and its links.
part_site() { make --no-print-directory site; }

part_migration() { system_test ./systemtest/migration; }

part_installing() { system_test ./systemtest/installing; }

part_compatibility() { system_test ./systemtest/compatibility; }

part_upgrades() { system_test ./systemtest/upgrades; }

part_faults() { system_test ./systemtest/faults; }

# Other clients, some of their own tests, and two applications.
part_clients() {
  system_test ./systemtest/clients
  make --no-print-directory upstream ONLY=zookeeper,go-zookeeper \
    GROUP='\.(WatcherFunc|PersistentWatcher|MultiAsyncTransaction|Stat)Test|Integration_(Create|Multi|GetSetACL|Auth|ChildWatch|Lock)'
  system_test -short -run Applications ./systemtest/applications -applications Dubbo,tooz
}

# The real clusters, of which 'make test' has only a few. The README's lines run again, because root can also try them without /proc.
part_clusters() {
  system_test -p 2 ./systemtest/{operating,recipes,members}
  ./test_scripts/ordered_test.sh
}

part_system() {
  system_test -p 2 $(go list ./systemtest/... ./tools/... | grep -vE "systemtest/($system_packages)$")
  (cd tools/manifests && go vet ./... && system_test ./...)
}
