#!/bin/sh
# set-aside.sh NAME ROLE moves the data of a stopped server into the folder NAME, on the same disk. With the ROLE 'restored', it
# then marks the data directory, so that no server starts there before the restore has succeeded. It can be repeated.
set -eu
mkdir -p /var/lib/zabkeeper
cd /var/lib/zabkeeper

# move FROM TO [TEST...] leaves alone what is not the server's.
move() {
  from=$1 to=$2
  shift 2
  find "$from" -mindepth 1 -maxdepth 1 ! -name 'saved-*' ! -name lost+found "$@" -exec mv -t "$to" {} +
}

# set_aside NAME sets a log on a separate disk aside there. Its link stays, so that the new log goes to that disk too.
set_aside() {
  name=$1
  mkdir -p "$name.part"
  for link in log snap; do
    if [ -L $link ] && [ -d $link ]; then
      target=$(readlink -f $link)
      aside=$(dirname "$target")/$name-$link
      mkdir -p "$aside"
      move "$target" "$aside"
      ln -sfn "$aside" "$name.part/$link"
    fi
  done
  move . "$name.part" ! \( -type l -xtype d \( -name log -o -name snap \) \)
  mv -T "$name.part" "$name"
  echo "moved the data to $name"
}

[ -e "$1" ] || set_aside "$1"
if [ "$2" = restored ]; then
  mkdir -p restoring
elif [ -e restoring ]; then # an earlier attempt had its source on this machine
  rmdir restoring 2>/dev/null || set_aside "$1-unfinished-$(date +%s)"
fi
sync -f .
