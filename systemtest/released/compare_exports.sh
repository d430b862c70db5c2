#!/usr/bin/env bash
# Fails if a Go program that uses any package of the last release might not compile with this source. 'make exports' calls it.
#
#   compare_exports.sh APIDIFF
set -euo pipefail
apidiff=$(realpath "$1")
cd "$(dirname "$0")/../.."
commit=$(awk -F ' *[|] *' '$3 ~ /^[0-9a-f]+$/ { print $3; exit }' CHANGELOG.md)
module=$(go list -m)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$commit" | tar -x -C "$work"
(cd "$work" && "$apidiff" -m -w exports "$module")
# A function that has become a variable is called as before.
breaks=$("$apidiff" -m -incompatible "$work/exports" "$module" | sed '/^Ignoring internal package/d; /changed from func to var/d')
[ -z "$breaks" ] || { printf '%s\n' "Programs written for $commit would break. Bring these back:" "$breaks" >&2; exit 1; }
