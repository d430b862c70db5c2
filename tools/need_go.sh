#!/usr/bin/env bash
# Fails with advice if Go is missing or older than go.mod demands. An old Go would only complain about the syntax of that file.
# Warns if Go is older than the toolchain in go.mod, as it can be with GOTOOLCHAIN=local.
cd "$(dirname "$0")/.." || exit
needed=$(sed -n 's/^go 1\.\([0-9]*\).*/\1/p' go.mod)

# warn_if_unpatched MINOR PATCH
warn_if_unpatched() {
  local toolchain minor patch
  toolchain=$(sed -n 's/^toolchain go//p' go.mod)
  IFS=. read -r _ minor patch <<<"$toolchain"
  if (($1 < minor || $1 == minor && $2 < patch)); then
    echo "warning: Go 1.$1.$2 lacks the security fixes of Go $toolchain; update it, or set GOTOOLCHAIN=auto" >&2
  fi
}

if ! command -v go >/dev/null; then
  found="there is no 'go' in your PATH"
else
  # Since 1.21, Go may switch to the version in go.mod by itself. If that fails, it still tells its own outside the module.
  version=$(go version || (cd / && go version))
  [[ $version =~ go1\.([0-9]+)(\.([0-9]+))? ]] || exit 0 # an unusual build may well work
  if [ "${BASH_REMATCH[1]}" -ge "$needed" ]; then
    warn_if_unpatched "${BASH_REMATCH[1]}" "${BASH_REMATCH[3]:-0}"
    exit 0
  fi
  found="$(command -v go) is Go 1.${BASH_REMATCH[1]}"
fi
echo "zabkeeper needs Go 1.$needed or later, but $found. Get it from https://go.dev/dl/" >&2
exit 1
