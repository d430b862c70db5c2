name: CI
on:
  push: {branches: [main]}
  pull_request:
permissions:
  contents: read
jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.26-bookworm # the tests use Debian's ZooKeeper
      options: --privileged --init # they create network namespaces, and boot machines
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0} # the tests of upgrades build earlier versions
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run
