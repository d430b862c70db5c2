#!/usr/bin/env bash
# Compares the exported Go names with those of the last release. It fails if a program that uses any package of that release might not
# compile with this source, or if the new names are not exactly those of new_exports.txt. 'make exports' calls it.
#
#   compare_exports.sh APIDIFF
set -euo pipefail
apidiff=$(realpath "$1")
cd "$(dirname "$0")/../.."
list=systemtest/released/new_exports.txt
commit=$(awk -F ' *[|] *' '$3 ~ /^[0-9a-f]+$/ { print $3; exit }' CHANGELOG.md)
module=$(go list -m)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$commit" | tar -x -C "$work"
{
  (cd "$work" && "$apidiff" -m -w exports "$module") && "$apidiff" -m -allow-internal "$work/exports" "$module" >"$work/all"
} 2>"$work/errors" || { cat "$work/errors" >&2; exit 1; }

# Of internal packages, only the types that the release exports by an alias count. apidiff writes them as pkg.Type or pkg.(*Type).
find "$work" -name internal -prune -o -name '*.go' ! -name '*_test.go' -exec \
  sed -nE 's#^(.*type |[[:space:]])[A-Z][[:alnum:]]* += ([a-z0-9]+)\.([A-Z][[:alnum:]]*).*#/\2([.][(*]*\3[).:]|: removed)#p' {} + >"$work/aliased"

# apidiff reports an internal package that has moved as removed. Compare it with the package that has its name now, if there is one.
go list ./... | grep /internal/ >"$work/packages"
for old in $(sed -nE 's#^- package (.*/internal/.*): removed$#\1#p' "$work/all"); do
  name=${old##*/}
  [ "$(grep -c "/$name\$" "$work/packages")" = 1 ] || continue
  new=$(grep "/$name\$" "$work/packages")
  sed -i "\#^- package $old: removed\$#d" "$work/all"
  grep -q "^/$name(" "$work/aliased" || continue
  (cd "$work" && "$apidiff" -w moved "$old")
  "$apidiff" -allow-internal "$work/moved" "$new" | sed "s#^- #- ./${new#"$module"/}.#" >>"$work/all"
done

awk 'FILENAME == ARGV[1] { aliased[$0]; next }
  !/^- (package )?[^ ]*\/internal[\/.:]/ { print; next }
  { for (type in aliased) if ($0 ~ "^[^:]*" type) { print; next } }' "$work/aliased" "$work/all" >"$work/changes"

# section HEADING prints the changes below one of apidiff's two headings.
section() { awk -v heading="$1" '!/^- / { inside = ($0 == heading); next } inside { print substr($0, 3) }' "$work/changes"; }

# No program can import a command, or a folder that has only tests. So the project's own tools may go, and such folders may come and go.
tools=$(go list -C "$work" -f '{{if eq .Name "main"}}{{.ImportPath}}{{end}}' ./tools/...)
only_tests() { go list -C "$1" -f '{{if not .GoFiles}}{{.ImportPath}}{{end}}' ./systemtest/...; }
for package in $tools $(only_tests "$work"); do
  sed -i "\#^- package $package: removed\$#d" "$work/changes"
done
for package in $(only_tests .); do
  sed -i "\#^- package $package: added\$#d" "$work/changes"
done

status=0
# complain TEXT LINES fails the check if there are lines.
complain() {
  [ -n "$2" ] || return 0
  printf '%s\n' "$1" "$2" >&2
  status=1
}

# Two changes break nothing: a function that has become a variable, and a type that has moved and left an alias. So types are
# compared without their packages.
complain "Programs written for $commit would break. Bring these back:" \
  "$(section 'Incompatible changes:' | sed -E "/: changed from func to var/d; s#$module/[a-z/]+\.##g" | grep -vE ': changed from (.*) to \1$')"

section 'Compatible changes:' | sed -nE "s#^(package )?(\./|$module/)?(.*): added\$#\3#p" | sort -u >"$work/added"
sed -E '/^(#|$)/d' $list | sort -u >"$work/listed"
complain "The next release would freeze these names. Unexport them, move them below internal, or add them to $list:" \
  "$(comm -23 "$work/added" "$work/listed")"
complain "These names are not new since $commit. Remove them from $list:" "$(comm -13 "$work/added" "$work/listed")"
exit $status
