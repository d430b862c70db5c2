#!/bin/sh
# certificates.sh MODE PROGRAM FOLDER FLAG... runs 'zabkeeper cert' for the node table on standard input, and prints the files that
# it has written. In the mode 'check', it works on a copy, and prints their names and contents as YAML.
set -eu
mode=$1 program=$2 tls=$3
shift 3
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cat >"$work/nodes.txt"
if [ "$mode" != check ]; then
  "$program" cert --nodes "$work/nodes.txt" --dir "$tls" "$@"
  exit
fi

[ ! -d "$tls" ] || cp -RL "$tls" "$work/tls"
"$program" cert --nodes "$work/nodes.txt" --dir "$work/tls" "$@" >"$work/made"
while read -r file; do
  echo "${file##*/}: '$(base64 <"$file" | tr -d '\n')'"
done <"$work/made"
