name: CI
on:
  push: {branches: [main]}
  pull_request:
  schedule: [{cron: '17 2 * * *'}]
  workflow_dispatch:
env:
  # Changes get the quick tier. The nightly run, and one that is started by hand, get the full one.
  TIER: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
permissions:
  contents: read
jobs:
  parts:
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version-file: go.mod, cache: false}
      - id: list
        shell: bash
        run: echo "names=$(.ci/run $TIER --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  part:
    needs: parts
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-latest
    # The limit of a part's tests in .ci/tiers.sh, and 15 minutes to prepare them.
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 60 || 40 }}
    container:
      image: golang:1.27-bookworm # the tests use Debian's ZooKeeper
      # Tests create network namespaces, and boot machines on overlays. Those cannot keep their changes on the container's own overlay.
      options: --privileged --init --volume /tmp --volume /var/tmp
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0} # the tests of upgrades build earlier versions
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-java@v6
        with: {distribution: temurin, java-version: '25'}
      - name: Maven, and links for the machines that tests boot
        run: |
          curl -fsSL https://archive.apache.org/dist/maven/maven-3/3.10.3/binaries/apache-maven-3.10.3-bin.tar.gz | tar -xz -C /opt
          cp -RL "$JAVA_HOME" /opt/java # the original is on a volume, which those machines lack
          ln -s /opt/java/bin/* /opt/apache-maven-3.10.3/bin/mvn /usr/local/bin
      - uses: mamba-org/setup-micromamba@v3 # for MinIO and Python
        with: {init-shell: none}
      - if: matrix.part == 'proof' # Debian's Python is too old for it
        run: micromamba create -y -q -p /opt/python --override-channels -c conda-forge python=3.15 && echo /opt/python/bin >>"$GITHUB_PATH"
      - name: Caches of Go and Maven
        uses: actions/cache@v6
        with:
          path: |
            ~/.cache/go-build
            /go/pkg/mod
            /root/.m2
            /var/cache/zabkeeper-tests
          # With a key for each commit, the parts would evict each other's caches.
          key: caches-${{ matrix.part }}-${{ hashFiles('**/go.sum') }}
          restore-keys: caches-${{ matrix.part }}-
      - name: Tools, earlier releases, and a minimal Debian
        uses: actions/cache@v6
        with:
          path: |
            bin/c-client
            bin/debian
            bin/minio
            bin/releases
            bin/tools
          key: tools${{ env.TIER }}-${{ matrix.part }}-${{ hashFiles('Makefile', 'internal/system/product/version.go', 'systemtest/**/*.sh') }}
      - run: .ci/run $TIER ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with: {name: 'logs-${{ matrix.part }}', path: bin/ci}

  explore:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0} # the maintenance tests begin with earlier releases
      - uses: actions/setup-go@v7
        with: {go-version-file: go.mod}
      - uses: actions/setup-python@v7 # for the proof
        with: {python-version: '3.15'}
      - run: make explore
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failing-inputs
          path: |
            **/testdata/fuzz
            **/testdata/rapid

  # The README's commands with a Mac's own tools.
  macos:
    runs-on: macos-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version-file: go.mod}
      - run: make try
      - run: make stop
      - run: make test
      - run: make install PREFIX="$RUNNER_TEMP/local"
      - run: '"$RUNNER_TEMP/local/bin/zabkeeper" version'
      - run: make packages
      - name: The packages have a program for Linux
        run: file bin/root/usr/bin/zabkeeper | grep ELF

  # The tests that need a container engine or Kubernetes. On your own machine, systemtest/runtimes/lab.sh provides both.
  runtimes:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    env:
      TEST_ENGINE: unix:///var/run/docker.sock
      TEST_CLUSTER: zabkeeper
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0} # one test begins with the last release
      - uses: actions/setup-go@v7
        with: {go-version-file: go.mod}
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends python3-kazoo libzookeeper-java libcurator-recipes-java
      - run: systemtest/runtimes/run.sh containers
      - uses: helm/kind-action@v1
        with: {cluster_name: zabkeeper}
      - name: Reach kind's services and pods
        run: |
          node=$(docker inspect --format '{{.NetworkSettings.Networks.kind.IPAddress}}' zabkeeper-control-plane)
          sudo ip route add 10.96.0.0/16 via "$node"
          sudo ip route add 10.244.0.0/16 via "$node"
      - run: systemtest/runtimes/run.sh kubernetes

  vulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version-file: go.mod} # so this job fails when that toolchain lacks a security fix
      - run: make vulncheck
