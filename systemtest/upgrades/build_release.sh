#!/usr/bin/env bash
# Prints the path of a released version's program, Debian package or source. It makes each once, in bin/releases, from the commit that
# CHANGELOG.md names. Tests of several packages may call it at the same time.
#
#   build_release.sh 0.3.0 [program | package | source]
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$1 kind=${2:-program} top=$PWD
case $kind in
program) kept=$top/bin/releases/zabkeeper-$version ;;
package) kept=$top/bin/releases/zabkeeper-$version.deb ;;
source) kept=$top/bin/releases/zabkeeper-$version.tar ;;
*) echo "there is no $kind of a release; ask for its program, package or source" >&2; exit 2 ;;
esac
mkdir -p bin/releases
if command -v flock >/dev/null; then # without it, two callers only do the work twice
  exec 3>"$kept.lock"
  flock 3
fi
if [ ! -e "$kept" ]; then
  commit=$(awk -F ' *[|] *' -v version="$version" '$2 == version { print $3 }' CHANGELOG.md)
  git cat-file -e "${commit:-$version}^{commit}" ||
    { echo "version $version is built from its commit, so this needs a clone with the whole history: git fetch --unshallow" >&2; exit 1; }
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git archive -o "$work/source" "${commit:-$version}"
  mkdir "$work/tree"
  tar -xf "$work/source" -C "$work/tree"
  case $kind in
  program) CGO_ENABLED=0 go build -C "$work/tree" -trimpath -o "$work/program" . ;;
  package)
    make -s bin/tools/nfpm >&2
    sed -i 's/for kind in deb rpm/for kind in deb/' "$work/tree/Makefile"
    make -s -C "$work/tree" packages VERSION="$version" TOOLS="$top/bin/tools" >&2
    mv "$work"/tree/bin/packages/*.deb "$work/package"
    ;;
  esac
  mv "$work/$kind" "$kept.$$"
  mv "$kept.$$" "$kept"
fi
echo "$kept"
