#!/bin/bash
# run.sh containers|kubernetes [FLAGS OF THE TESTS...] runs this package's tests on a runtime that lab.sh starts.
#
# To use one of your own, name it: $TEST_ENGINE is the address of a Docker engine, and $TEST_CLUSTER the name of a cluster of kind on that
# engine, whose services and pods this machine can reach. The tests replace the engine's images of zabkeeper, and delete its container
# and its volume of that name, so use a disposable one.
set -euo pipefail
runtime=$1
shift
cd "$(dirname "$0")/../.."
here=systemtest/runtimes
built=bin/runtimes
version=$(sed -n 's/^const number = "\(.*\)"/\1/p' internal/system/product/version.go)
last=$(sed -En 's/^\| (\S+) \| [0-9a-f]{7,} \|.*/\1/p' CHANGELOG.md | sed -n 1p)

# The lab has neither a network nor git, so everything is built before.
rm -rf $built
mkdir -p $built/release $built/zookeeper/jars
make --no-print-directory build
go test -c -o $built/tests ./$here
cp "$(systemtest/upgrades/build_release.sh "$last" program)" $built/release/zabkeeper
tar -x -f "$(systemtest/upgrades/build_release.sh "$last" source)" -C $built/release packaging/kubernetes/chart
jlink --add-modules java.se,jdk.crypto.ec,jdk.management,jdk.unsupported --output $built/zookeeper/java
jars=$(systemtest/compatibility/zookeeper_jars.sh | tr : '\n' | tail -n +2)
cp $jars $built/zookeeper/jars
cp $here/testdata/zookeeper.sh $built/zookeeper
chmod -R a+rX $built
tests=(env -C $here "ZABKEEPER_TEST_PROGRAM=../../bin/zabkeeper" ZABKEEPER_TESTS=all "../../$built/tests" -test.v -test.timeout 1h)
case $runtime in
containers) tests+=(-test.run Container "$@") ;;
kubernetes) tests+=(-test.run Kubernetes "$@") ;;
*) echo "name containers or kubernetes" >&2 && exit 2 ;;
esac

if [ -n "${TEST_ENGINE:-}" ]; then
  export DOCKER_HOST=$TEST_ENGINE
  docker build -t zabkeeper -t "zabkeeper:$version" -f packaging/container/Dockerfile .
  docker build -t zabkeeper:shell --target shell -f packaging/container/Dockerfile .
  docker build -t zabkeeper:zookeeper -f $here/testdata/zookeeper.Dockerfile $built/zookeeper
  [ "$runtime" = kubernetes ] || exec "${tests[@]}" -engine "$TEST_ENGINE"
  docker build -t "zabkeeper:$last" -f $here/testdata/release.Dockerfile $built/release
  kind load docker-image --name "${TEST_CLUSTER:?name a cluster of kind}" zabkeeper:{"$version","$last",latest,shell,zookeeper}
  exec "${tests[@]}" -context "kind-$TEST_CLUSTER"
fi
[ -z "${TEST_CLUSTER:-}" ] || { echo "TEST_CLUSTER needs TEST_ENGINE" >&2 && exit 2; }

export LAB_SECONDS=3700
$here/lab.sh install
$here/debian.sh
$here/lab.sh podman /mnt/scripts/images.sh "$version" "$last"
if [ "$runtime" = containers ]; then
  $here/lab.sh podman bash -c 'podman load -q -i /mnt/tools/images/zabkeeper.tar && podman tag "zabkeeper:$0" docker.io/library/zabkeeper &&
    podman load -q -i /mnt/tools/images/shell.tar && podman load -q -i /mnt/tools/images/zookeeper.tar &&
    cd /mnt/source && "$@" -engine "$DOCKER_HOST"' "$version" "${tests[@]}"
else
  $here/lab.sh kubernetes env -C /mnt/source "${tests[@]}" -context lab
fi
