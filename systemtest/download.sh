#!/usr/bin/env bash
# Downloads and builds what the system tests use, into bin/ and Maven's cache, so that no test spends its time limit on that.
# A test that runs alone calls the script that it needs itself.
#
#   download.sh [quick | full]    for a tier of .ci/run; the default is full
set -euo pipefail
cd "$(dirname "$0")"
versions=$(awk -F ' *[|] *' '$3 ~ /^[0-9a-f]+$/ { print $2 }' ../CHANGELOG.md)

echo "Downloading ZooKeeper and its C client, and building the last release, unless they are there"
clients/build_c_client.sh >/dev/null
compatibility/zookeeper_jars.sh >/dev/null
# Some tests need the last release without stamps and without rules for Kerberos, and the last one without format 3.
for version in "$(head -n 1 <<<"$versions")" 0.7.0 0.8.0; do upgrades/build_release.sh "$version" >/dev/null; done
[ "${1:-full}" = full ] || exit 0

echo "Downloading a minimal Debian (60 MB), older ZooKeepers, MinIO, Dubbo and tooz, and building all releases, unless they are there"
installing/make_debian.sh >/dev/null &
debian=$!
migration/minio.sh >/dev/null
for version in 3.4.14 3.8.6 3.9.7; do compatibility/zookeeper_jars.sh $version >/dev/null; done
for version in $versions; do upgrades/build_release.sh "$version" >/dev/null; done
for version in $(sed '/^0\.3\.0$/q' <<<"$versions"); do upgrades/build_release.sh "$version" package >/dev/null; done
go test -vet=off -count=1 -timeout 0 -run TestDownload ./applications -applications Dubbo,tooz
wait $debian
