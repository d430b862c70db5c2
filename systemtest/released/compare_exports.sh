#!/usr/bin/env bash
# Compares the promised Go packages with those of the last release. It fails if a program that uses them might not compile with this
# source, or if their new names are not exactly those of new_exports.txt. 'make exports' calls it.
#
#   compare_exports.sh APIDIFF
set -euo pipefail
apidiff=$(realpath "$1")
cd "$(dirname "$0")/../.."
promised=(client client/{clienttest,environment,recipes,subtree} embedded wire zab zab/{quorum,record,zxid} election)
list=systemtest/released/new_exports.txt
commit=$(awk -F ' *[|] *' '$3 ~ /^[0-9a-f]+$/ { print $3; exit }' CHANGELOG.md)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$commit" | tar -x -C "$work"
mkdir "$work/exports"
for package in "${promised[@]}"; do
  exports=$work/exports/${package//\//-}
  (cd "$work" && "$apidiff" -w "$exports" "./$package")
  "$apidiff" "$exports" "./$package" | sed "s#^- #- $package.#"
done >"$work/changes"

# section HEADING prints the changes below one of apidiff's two headings.
section() { awk -v heading="$1" '!/^- / { inside = ($0 == heading); next } inside { print substr($0, 3) }' "$work/changes"; }

status=0
# complain TEXT LINES fails the check if there are lines.
complain() {
  [ -n "$2" ] || return 0
  printf '%s\n' "$1" "$2" >&2
  status=1
}

complain "Programs written for $commit would break. Bring these back:" "$(section 'Incompatible changes:')"

section 'Compatible changes:' | sed -n 's/: added$//p' | sort -u >"$work/added"
sed -E '/^(#|$)/d' $list | sort -u >"$work/listed"
complain "The next release would promise these names. Unexport them, move them below internal, or add them to $list:" \
  "$(comm -23 "$work/added" "$work/listed")"
complain "These names are not new since $commit. Remove them from $list:" "$(comm -13 "$work/added" "$work/listed")"
exit $status
