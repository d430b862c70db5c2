#!/usr/bin/env bash
# Fails unless the PATH has the Java and the Maven that the tests require. Debian 12's are older.
set -euo pipefail
status=0

# need NAME WANTED FOUND ADVICE
need() {
  if [ -z "$3" ] || ! printf '%s\n' "$2" "$3" | sort --version-sort --check=quiet; then
    echo "The tests need $1 $2 or later, but the PATH has ${3:-none}. $4" >&2
    status=1
  fi
}

for program in java javac; do
  need $program 25 "$($program --version 2>/dev/null | awk 'NR == 1 { print $2 }')" \
    "Install a JDK, such as Temurin from https://adoptium.net/installation, and link java and javac into /usr/local/bin."
done
need Maven 3.10 "$(mvn --batch-mode --version 2>/dev/null | awk '/^Apache Maven/ { print $3 }')" \
  "Unpack it from https://maven.apache.org/download.cgi, and link its bin/mvn into /usr/local/bin."
exit $status
