#!/bin/sh
# Puts what the archives have beside the program into bin/archives: 'all' for every system, and 'unix' for Linux and macOS.
# It runs after 'make packages'.
set -eu
cd "$(dirname "$0")/.."
rm -rf bin/archives
./packaging/copy-manual.sh bin/archives/all
cp LICENSE bin/THIRD-PARTY-NOTICES bin/archives/all

./packaging/copy-scripts.sh bin/archives/unix
cp -R bin/root/usr/share/man/man1 packaging/zabkeeper.service packaging/replace.conf packaging/check-service bin/archives/unix
# The README and the scripts say bin/zabkeeper. goreleaser takes only a link whose target exists, as it does from this folder.
ln -s ../zabkeeper bin/archives/program-link
