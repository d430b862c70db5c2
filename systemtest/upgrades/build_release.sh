#!/usr/bin/env bash
# Prints the path of a released version's program, which it builds once from the commit that CHANGELOG.md names.
#
#   build_release.sh 0.3.0
set -euo pipefail
cd "$(dirname "$0")/../.."
kept=$PWD/bin/releases/zabkeeper-$1
if [ ! -x "$kept" ]; then
  commit=$(awk -F ' *[|] *' -v version="$1" '$2 == version { print $3 }' CHANGELOG.md)
  git cat-file -e "${commit:-$1}^{commit}" ||
    { echo "version $1 is built from its commit, so this needs a clone with the whole history: git fetch --unshallow" >&2; exit 1; }
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git archive "${commit:-$1}" | tar -x -C "$work"
  CGO_ENABLED=0 go build -C "$work" -trimpath -o "$kept.$$" .
  mv "$kept.$$" "$kept"
fi
echo "$kept"
