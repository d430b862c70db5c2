#!/usr/bin/env bash
# 'make windows': installs Wine, builds the program for Windows, and runs the checks of checks.sh.
#
#   run.sh [CHECK...]
#
# docs/internals/windows.md says what it changes for Wine's sake. Its files are in bin/wine.
set -euo pipefail
cd "$(dirname "$0")/../.."
lab=$PWD/bin/wine
[ "$(id -u)" = 0 ] || { echo "this needs root, to install Wine and to create namespaces" >&2; exit 1; }
./systemtest/install.sh wine64 binutils-mingw-w64-x86-64 libzookeeper-java default-jre-headless curl iproute2
mkdir -p "$lab/overlay"

library=$(go env GOROOT)/src
replacements=()

# edit_library FILE SED_SCRIPT makes the build use an edited copy of a file of Go's library.
edit_library() {
  local copy=$lab/overlay/${1//\//-}.txt
  sed "$2" "$library/$1" >"$copy"
  if cmp -s "$library/$1" "$copy"; then
    echo "$1 of Go's library has changed; adapt $0" >&2
    exit 1
  fi
  replacements+=("\"$library/$1\": \"$copy\"")
}

edit_library internal/syscall/windows/at_windows.go '
  s/^var TestDeleteatFallback bool$/& = true/
  s/^func Renameat(/func renameClosed(/
  $r systemtest/windows/testdata/rename.txt'
edit_library os/types_windows.go 's/fs1\.vol == fs2\.vol && //'
edit_library os/file_windows.go 's/= syscall\.CreateSymbolicLink(n, o, flags)/= func(...any) error { return syscall.ERROR_PRIVILEGE_NOT_HELD }(n, o)/'
(IFS=,; echo "{\"Replace\": {${replacements[*]}}}") >"$lab/overlay.json"

GOOS=windows GOARCH=amd64 CGO_ENABLED=0 go build -trimpath -overlay "$lab/overlay.json" -o "$lab/" . ./systemtest/windows/testdata/reader

# Each check has its own network, drive and processes, which end with it.
checks=("$@")
[ $# -gt 0 ] || mapfile -t checks < <(sed -n 's/^check_\([a-z_]*\)() {$/\1/p' systemtest/windows/checks.sh)
status=0
for check in "${checks[@]}"; do
  if timeout -s KILL 600 unshare --net --mount --pid --fork --kill-child --mount-proc \
    bash systemtest/windows/checks.sh "$lab" "$check" </dev/null >"$lab/$check.log" 2>&1; then
    echo "ok    $check"
  else
    echo "FAIL  $check"
    tail -n 40 "$lab/$check.log"
    status=1
  fi
done
exit $status
