# The parts of .ci/run, which sources this file in the project's root. Part NAME is the function part_NAME. It stops at its first
# failure, except within 'check'.

# The servers of these parts have the product's own timeouts. So they run one at a time, and beside no waiting part.
sensitive_parts=(test faults)

# These parts mostly wait for real processes. The longest come first, so that none runs alone at the end.
waiting_parts=(interfaces system installing migration compatibility clients clusters upgrades)

# These parts only compute, so they run at the lowest priority.
computing_parts=(lint simulator proof cost exports platforms)

if $full; then
  sensitive_parts=(playbooks "${sensitive_parts[@]}" race) # beside the many servers of this tier, these two would starve
  waiting_parts+=(footprint mutants long site)
else
  waiting_parts=(race "${waiting_parts[@]}")
fi

# system_packages are those that have a part. Part 'system' runs all others, so a new package cannot be forgotten.
system_packages='migration|installing|compatibility|clients|upgrades|faults|elections|leaks|members|operating|recipes|recovery|footprint'
system_packages+='|launcher|subtrees|terminal|tour|webpage'

# The README's test command. Root could hide a fault, so root runs it as nobody, in a copy of the checkout and with that user's own caches.
part_test() {
  if [ "$(id -u)" != 0 ]; then
    make test
    return
  fi
  local home=/var/cache/zabkeeper-tests
  install -d -o nobody "$home"
  share_cache "$home/.cache/go-build"
  copy=$(mktemp -d)
  trap 'rm -rf "$copy"' EXIT
  tar -c --exclude=./{.git,bin,run,data} . | tar -x -C "$copy"
  chown -R nobody "$copy"
  cd "$copy"
  as_nobody env -u GOCACHE -u GOMODCACHE -u GOPATH -u XDG_CACHE_HOME -u XDG_CONFIG_HOME -u ZABKEEPER_TEST_PROGRAM \
    HOME="$home" USER=nobody GOPROXY="$(go env GOPROXY)" make test
}

as_nobody() { setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups "$@"; }

# share_cache FOLDER copies what 'prepare' has compiled to the Go cache of nobody: the packages, and the small files that index them.
share_cache() {
  local cache
  cache=$(go env GOCACHE)
  as_nobody mkdir -p "$1"
  {
    go list -export -test -deps -f '{{.Export}}' ./... | grep -oE '[^/]+/[^/]+$'
    find "$cache" -mindepth 2 -type f -size -2k -mtime -1 -printf '%P\n'
  } | sort -u | tar -c -C "$cache" -T - | as_nobody tar -x -C "$1" --skip-old-files ||
    echo "Go's cache was not copied completely; 'make test' compiles the rest."
}

# The linter includes the checks of 'go vet'.
part_lint() { GOGC=400 GOMEMLIMIT=3GiB make --no-print-directory lint; }

part_exports() { make --no-print-directory exports; }

# The solver's limits count its work and not the time, so a low priority cannot fail this part.
part_proof() { make --no-print-directory proof; }

part_cost() { make --no-print-directory cost; }

# race_packages prints the packages for the race detector. It makes code ten times slower, and finds nothing in a single goroutine.
race_packages() {
  # The simulator and the search of zab run each seed in one goroutine, and the layout test only reads.
  local folder sequential='node/sim|zab|internal/layout'
  local candidates=(
    election wire zab/{quorum,record} migration/standin internal/{security/access,sidecar/{conntrack,steering}}
    node/{clients,engine,replica,internal/*,clients/internal/*} storage/zkfiles
    config config/internal/shellscript backup/copies balancer/internal/routes examples/broadcast migration/internal/census
  )
  # These come back as soon as they or their tests start a goroutine, or use unsafe pointers, which the detector also checks.
  for folder in "${candidates[@]}"; do
    grep -qE '^\s*go |\.Go\(|AfterFunc|"unsafe"' $folder/*.go || sequential+="|$folder"
  done
  for folder in ${sequential//|/ }; do
    [ -d "$folder" ] || { echo "there is no package $folder; correct race_packages in .ci/parts.sh" >&2; return 1; }
  done
  unit_packages | grep -vE "/zabkeeper/($sequential)$"
}

part_race() {
  local packages
  packages=$(race_packages)
  export CGO_ENABLED=1
  check go_test -race -p 2 -parallel 4 $packages
  # With fewer than four processors, a server has only one sender.
  GOMAXPROCS=16 check go_test -race -p 2 -count=5 -run '^TestSenders' ./node
  # The race detector gets other system calls than those that ship. So these run with only its check of unsafe pointers.
  CGO_ENABLED=0 go_test -gcflags=-d=checkptr ./internal/network/socket
}

# The unit tests that 'make test' skips or the quick tier shortens, except for the simulator's.
part_long() {
  local folder
  for folder in $(unit_packages | cut -s -d / -f 4- | grep -vxE 'node/sim|tree|internal/longtests'); do
    check run_marked "$folder" 'longtests[.]Mark|testing[.]Short'
  done
  # The race detector would check tree's unsafe pointers, but these tests are too slow for it.
  run_marked tree 'longtests[.](Mark|SkipUnderRace)' -gcflags=-d=checkptr
}

# run_marked FOLDER PATTERN FLAG... runs the tests whose code matches the pattern. It fails if the match is in another function.
run_marked() {
  local names
  names=$(find "$1" -maxdepth 1 -name '*_test.go' -exec cat {} + |
    awk -F '[ (]' -v mark="$2" '/^func / { name = $2 } $0 ~ mark { print (name ~ /^Test/ ? name : "?") }' | sort -u | paste -s -d '|')
  [[ $names != *'?'* ]] || { echo "in $1, move the mark of a long test into the test's own function" >&2; return 1; }
  [ -z "$names" ] || go_test -count=1 -run "^($names)\$" "${@:3}" "./$1"
}

# TestSeeds has seeds 1 to 6 in each mode, and 'make test' has 7 and 8. The full tier adds more.
part_simulator() {
  export GOGC=off GOMEMLIMIT=1500MiB # nearly all of its heap is garbage
  if ! $full; then
    go_test -count=1 -timeout 0 -run '^Test(Seeds|Determinism|Holders)$' ./node/sim
    return
  fi
  go_test -count=1 -timeout 0 ./node/sim
  "$ZABKEEPER_TEST_PROGRAM" simulate --from 9 --seeds 42 # 'simulate --minutes 5' tries new ones
}

# A few mutants that the simulator must catch. They only compute, but at the lowest priority they would exceed their time limits.
# Every changed condition of the election must be noticed too, or be listed with its reason.
part_mutants() {
  check go run ./tools/conditions -check election
  go_test -count=1 -timeout 0 -run 'TestMutants$/^M(5|16|22|27|47)$' ./node/sim -simulator-first -mutant-seeds 15
}

# The other systems for which the program must compile. Only 'make release' and 'make windows' link it for them.
part_platforms() {
  local program=(. ./embedded ./client/... ./examples/...)
  go build -o bin/tools/typecheck ./tools/typecheck
  GOOS=darwin GOARCH=arm64 bin/tools/typecheck -test $(unit_packages)
  vet_for_windows "${program[@]}"
  GOOS=freebsd bin/tools/typecheck "${program[@]}"
  # The linter sees only the files for Linux. Nothing runs this code, so it is not optimized.
  if $full; then GOOS=darwin GOARCH=arm64 go vet '-gcflags=all=-N -l -dwarf=false' ./node/... ./storage/...; fi
}

# vet_for_windows PACKAGE... includes their imports from this module. Most tests do not compile for Windows, so an overlay hides them.
vet_for_windows() {
  local overlay=bin/without-tests.json tests packages
  tests=$(find "$PWD" -path "$PWD/bin" -prune -o -name '*_test.go' -printf '"%p": ""\n' | paste -s -d ,)
  echo "{\"Replace\": {$tests}}" >$overlay
  packages=$(GOOS=windows go list -overlay $overlay -deps "$@" | grep "^$(go list -m)")
  GOOS=windows go vet -overlay $overlay '-gcflags=all=-N -l -dwarf=false' $packages
}

# The documentation's website, and its links.
part_site() { make --no-print-directory site; }

part_migration() { system_test systemtest/migration; }

# The tests of systemtest/installing that are about the playbooks. Only the full tier runs them apart from the others.
playbook_tests='^Test(SecuredCluster|Safeguards|Collection.*|Recovery.*|EveryVariableIsInTheManual|ApplicationsConnect)$'
playbook_tests+='|^TestPages(OfReleases)?$/^(first-cluster|ansible)(.md)?$'

part_playbooks() { isolated_test -run "$playbook_tests" ./systemtest/installing; }

part_installing() {
  if $full; then
    isolated_test -skip "$playbook_tests" ./systemtest/installing
  else
    system_test systemtest/installing
  fi
}

part_compatibility() { system_test systemtest/compatibility; }

part_upgrades() { system_test systemtest/upgrades; }

part_faults() { system_test systemtest/{faults,elections,leaks}; }

# What operators pay in bytes, memory and syncs, beside the last release.
part_footprint() { system_test systemtest/footprint; }

# Other clients. The full tier adds some of their own tests, and two applications. Those download, so they are not isolated.
part_clients() {
  system_test systemtest/clients
  $full || return 0
  check make --no-print-directory upstream ONLY=zookeeper,go-zookeeper \
    GROUP='\.(WatcherFunc|PersistentWatcher|MultiAsyncTransaction|Stat)Test|Integration_(Create|Multi|GetSetACL|Auth|ChildWatch|Lock)'
  go_test -count=1 -short -run Applications ./systemtest/applications -applications Dubbo,tooz
}

# The real clusters, of which 'make test' has only a few. The README's lines run again, because root can also try them without /proc.
part_clusters() {
  system_test systemtest/{operating,recipes,members,recovery}
  if $full; then ./test_scripts/ordered_test.sh; fi
}

# What people type and see: the launcher, the commands for subtrees, the terminal, the tour and the web page.
part_interfaces() { system_test systemtest/{launcher,subtrees,terminal,tour,webpage}; }

part_system() {
  local folders
  folders=$(go list ./systemtest/... ./tools/... | cut -d / -f 4- | grep -vxE "systemtest/($system_packages)")
  system_test $folders
  $full || return 0
  cd tools/manifests
  check go vet ./...
  go_test -count=1 ./...
  cd ../../examples/telemetry
  check go vet ./...
  go_test -count=1 ./...
}
