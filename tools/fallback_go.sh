#!/usr/bin/env bash
# Prints "local", as a value for GOTOOLCHAIN, if Go cannot download the toolchain that go.mod names. Every go command
# would fail then, although an earlier patch release can build the program.
cd "$(dirname "$0")/.." || exit
command -v go >/dev/null || exit 0      # need_go.sh reports that
[[ ${GOTOOLCHAIN:-} != go* ]] || exit 0 # the user has chosen a version

if ! go version >/dev/null && installed=$(GOTOOLCHAIN=local go version); then
  wanted=$(sed -n 's/^toolchain //p' go.mod)
  echo "warning: cannot get $wanted; trying ${installed#go version }." >&2
  echo "To skip the download, set GOTOOLCHAIN=local." >&2
  echo local
fi
