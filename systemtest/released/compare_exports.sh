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
{
  (cd "$work" && "$apidiff" -m -w exports "$module") && "$apidiff" -m -incompatible "$work/exports" "$module" >"$work/changes"
} 2>"$work/errors" || { cat "$work/errors" >&2; exit 1; }

# Two changes break nothing: a function that has become a variable, and a type that has moved and left an alias. So types are
# compared without their packages. ServerSelf is the only one that has another name at its new place.
breaks=$(sed -E "/: changed from func to var/d; s#$module/[a-z/]+\.##g; s#ServerSelf#Self#g" "$work/changes" |
  grep -vE ': changed from (.*) to \1$' || true)
[ -z "$breaks" ] || { printf '%s\n' "Programs written for $commit would break. Bring these back:" "$breaks" >&2; exit 1; }
