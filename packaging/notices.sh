#!/usr/bin/env bash
# Prints the licences and notices of Go and of all modules in the program, which must accompany a binary. It fails if a module has none.
set -euo pipefail
shopt -s nullglob nocaseglob
cd "$(dirname "$0")/.."
export LC_ALL=C CGO_ENABLED=0

# print_notices NAME DIRECTORY fails if the directory has none.
print_notices() {
  local file status=1
  for file in "$2"/{licen[cs]e,unlicense,copying,notice,patents}*; do
    [[ -f $file && $file != *.go ]] || continue
    printf '\n======== %s: %s ========\n\n%s\n' "$1" "${file##*/}" "$(<"$file")"
    status=0
  done
  return $status
}

echo "zabkeeper contains the following works of others."
# Some distributions move Go's licence. golang.org/x/sys has the same text.
print_notices Go "$(go env GOROOT)" || print_notices Go "$(go list -f '{{.Dir}}' golang.org/x/sys/unix)/.."

format='{{if and .Module (not .Module.Main)}}{{.Module.Path}}|{{.Module.Version}}|{{.Module.Dir}}|{{.Dir}}{{end}}'
packages=$(for system in linux darwin windows; do GOOS=$system go list -deps -f "$format" . || exit; done)
seen='|'
while IFS='|' read -r module version root directory; do
  root=${root:-$PWD/vendor/$module} # a vendored module has no directory of its own
  # Code that a module has copied from elsewhere has its licence in a folder between the package and the module's root.
  while [[ $directory == "$root"* && $seen != *"|$directory|"* ]]; do
    seen+="$directory|"
    if ! print_notices "$module${directory#"$root"} $version" "$directory" && [ "$directory" = "$root" ]; then
      echo "$module has no licence file in $root; find out its terms before you distribute it" >&2
      exit 1
    fi
    directory=${directory%/*}
  done
done <<<"$packages"
