#!/bin/sh
# set-aside.sh NAME moves the data of a stopped server into the folder NAME, on the same disk. It can be repeated.
set -eu
name=$1
mkdir -p "/var/lib/zabkeeper/$name.part"
cd /var/lib/zabkeeper

# move FROM TO [TEST...] leaves alone what is not the server's.
move() {
  from=$1 to=$2
  shift 2
  find "$from" -mindepth 1 -maxdepth 1 ! -name 'saved-*' ! -name lost+found "$@" -exec mv -t "$to" {} +
}

# A log on a separate disk is set aside there. Its link stays, so that the new log goes to that disk too.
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
sync -f .
