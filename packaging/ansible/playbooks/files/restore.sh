#!/bin/sh
# restore.sh MODE NAME NUMBER SOURCE FLAG... restores into the data directory, whose earlier content is in its folder NAME.
# In the mode 'check', it only tries the source, which may not have been set aside yet.
set -eu
mode=$1 name=$2 number=$3 source=$4
shift 4
data=$(realpath -m /var/lib/zabkeeper)

case $source in /*) source=$(realpath -m "$source") ;; esac
case $source in
"$data"/saved-*) ;;
"$data" | "$data"/*)
  [ ! -e "$data/$name.part" ] || exit 0 # an earlier run has checked it, and was interrupted while it moved the files
  [ ! -e "$data/$name" ] || source=$data/$name${source#"$data"}
  ;;
esac

if [ "$mode" = check ]; then
  empty=$(mktemp -d)
  trap 'rm -r "$empty"' EXIT
  /var/cache/zabkeeper/zabkeeper backup restore --dry-run --data "$empty" --id "$number" "$@" "$source"
else
  zabkeeper backup restore --data /var/lib/zabkeeper --config /etc/zabkeeper/server.toml "$@" "$source"
fi
