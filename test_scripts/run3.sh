#!/usr/bin/env bash
# Starts three servers in the background and prints their status.
#
#   . ./test_scripts/run3.sh [NODE_TABLE [DATA_DIR]] [--id NUMBER]
#
# The default table is test_scripts/nodes3.txt, the default directory run/. Run this file, or source it from
# bash or zsh: the parentheses keep your shell as it is.
(
  here=$(dirname -- "${BASH_SOURCE:-$0}")
  [ -f "$here/start_servers.sh" ] || here=./test_scripts # sh does not say which file it sources
  exec bash "$here/start_servers.sh" --default "$here/nodes3.txt" "$@"
)
