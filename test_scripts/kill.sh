#!/usr/bin/env bash
# Sends a signal to servers that run3.sh or run5.sh started.
#
#   . ./test_scripts/kill.sh [WHICH] [SIGNAL]
#
# WHICH is a server number, leader, or all (the default). SIGNAL is KILL (the default for a single server),
# TERM (the default for all), STOP or CONT. The data directory is $DATA, or run/ by default. Run this file,
# or source it from bash or zsh: the parentheses keep your shell as it is.
(
  here=$(dirname -- "${BASH_SOURCE:-$0}")
  [ -f "$here/signal_servers.sh" ] || here=./test_scripts # sh does not say which file it sources
  exec bash "$here/signal_servers.sh" "${DATA:-}" "$@"
)
