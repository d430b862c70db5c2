#!/bin/sh
# Prints the checksums and contents of the files that Ansible has put into /run/zabkeeper-extra as YAML, and removes them.
set -eu
trap 'rm -r /run/zabkeeper-extra' EXIT
for name; do
  file=/run/zabkeeper-extra/$name
  echo "'$name': {sum: '$(sha256sum <"$file" | cut -c 1-64)', base64: '$(base64 -w 0 "$file")'}"
done
