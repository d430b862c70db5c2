#!/usr/bin/env bash
# Prints the path of a MinIO server, which it installs once from conda-forge (33 MB). Prints nothing without micromamba.
set -euo pipefail
cd "$(dirname "$0")/../.."
kept=$PWD/bin/minio
if [ ! -x "$kept/bin/minio" ]; then
  command -v micromamba >/dev/null || exit 0
  micromamba create -y -q -p "$kept" --override-channels -c conda-forge minio-server=2025.01.20.14.49.07 >&2
fi
echo "$kept/bin/minio"
