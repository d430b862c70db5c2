# The part that precedes all others. It installs, downloads and compiles, so that no test spends its time limit on that, and no compiler
# starves a test's servers. .ci/run sources this file.

part_prepare() {
  rm -f "$test_program" # no part may pass with that of an earlier run
  check check_quick_list
  go mod download
  download &
  check link_program
  check compile ./...
  wait $!
  if includes installing playbooks; then make --no-print-directory -s packages; fi
  if includes race; then CGO_ENABLED=1 compile -race $(race_packages); fi
  if $full && includes system; then
    GOARCH=arm64 go build -o /dev/null .
    (cd tools/manifests && compile ./...)
    (cd examples/telemetry && compile ./...)
  fi
}

# compile ARGUMENT... fills Go's cache with packages and their tests. It links nothing.
compile() { go list -export -test -deps -f '{{.Export}}' "$@" >/dev/null; }

download() {
  local tools=(gotestsum)
  if includes lint; then tools+=(golangci-lint); fi
  if includes exports; then tools+=(apidiff); fi
  if includes installing playbooks; then tools+=(nfpm); fi
  if includes playbooks faults race proof cost "${waiting_parts[@]}"; then ./systemtest/install.sh; fi
  make --no-print-directory -s "${tools[@]/#/bin/tools/}"
  [ "$chosen" = " ${all_parts[*]} " ] || return 0 # in a shorter run, tests fetch what they use
  if $full; then ./systemtest/download.sh full; else ./systemtest/download.sh quick; fi
}
