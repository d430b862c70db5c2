#!/usr/bin/env bash
# Fails with advice if Go is missing or older than go.mod demands. An old Go would only complain about the syntax of that file.
cd "$(dirname "$0")/.." || exit
needed=$(sed -n 's/^go 1\.\([0-9]*\).*/\1/p' go.mod)

if ! command -v go >/dev/null; then
  found="there is no 'go' in your PATH"
else
  # Since 1.21, Go may switch to the version in go.mod by itself. If that fails, it still tells its own outside the module.
  version=$(go version || (cd / && go version))
  [[ $version =~ go1\.([0-9]+) ]] || exit 0 # an unusual build may well work
  [ "${BASH_REMATCH[1]}" -lt "$needed" ] || exit 0
  found="$(command -v go) is Go 1.${BASH_REMATCH[1]}"
fi
echo "zabkeeper needs Go 1.$needed or later, but $found. Get it from https://go.dev/dl/" >&2
exit 1
