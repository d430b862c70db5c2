#!/bin/sh
# Copies the scripts that the README uses to DIRECTORY/test_scripts, for the packages and the archives.
#
#   copy-scripts.sh DIRECTORY
set -eu
mkdir -p "$1"
copy=$(cd "$1" && pwd)/test_scripts
cd "$(dirname "$0")/../test_scripts"

rm -rf "$copy" # an earlier version may have had other files
install -d "$copy" "$copy/lib"
install -m 755 run3.sh run5.sh kill.sh start_servers.sh signal_servers.sh "$copy"
install -m 644 nodes3.txt nodes5.txt input.txt "$copy"
install -m 644 lib/*.sh "$copy/lib"
