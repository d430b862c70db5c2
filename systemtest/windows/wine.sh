# Sets Wine up in the namespaces of a check, and enters an empty drive D:. The caller sets $lab.

wine=/usr/lib/wine/wine64
wineserver=/usr/lib/wine/wineserver64
export WINEPREFIX=$lab/prefix WINEDEBUG=-all LC_ALL=C.UTF-8
export WINEDLLOVERRIDES='mscoree=;mshtml=;winemenubuilder.exe=' # these would offer downloads, and add menus
drive=$lab/drive

# create_prefix also adds the function ProcessPrng, which Go needs and Wine 8 lacks, as another name of an older one.
create_prefix() {
  local library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
  [ ! -e "$library" ] || return 0
  "$wine" wineboot --init
  "$wine" winecfg -v win10
  "$wineserver" --wait
  printf '%s\n' EXPORTS 'ProcessPrng = advapi32.SystemFunction036' >"$lab/exports.def"
  x86_64-w64-mingw32-as -o "$lab/nothing.o" /dev/null
  x86_64-w64-mingw32-ld --shared --entry 0 -o "$library" "$lab/nothing.o" "$lab/exports.def"
}

ip link set lo up
create_prefix
home=$WINEPREFIX/drive_c/users/$(id -un)
mkdir -p "$drive"
mount -t tmpfs none "$drive"
mount -t tmpfs none "$home"
mkdir "$home/Temp"
ln -sfn "$drive" "$WINEPREFIX/dosdevices/d:"
rm -f "$WINEPREFIX/dosdevices/z:" # with this drive, /tmp would be that of Linux
cp "$lab"/{zabkeeper,reader}.exe test_scripts/{nodes3,input}.txt "$drive"
cd "$drive"
"$wineserver" --persistent
"$wine" wineboot >/dev/null 2>&1 # Wine's services would otherwise inherit the pipe of the first command, and keep it open

zabkeeper() { "$wine" 'D:\zabkeeper.exe' "$@"; }

# start NAME FLAG... starts a server with the log NAME.log, and sets pids[NAME].
declare -A pids
start() {
  "$wine" 'D:\zabkeeper.exe' serve "${@:2}" >>"$drive/$1.log" 2>&1 &
  pids[$1]=$!
}

# end NAME SIGNAL waits until the process has ended. INT is Ctrl-C.
end() {
  kill "-$2" "${pids[$1]}"
  wait "${pids[$1]}" || true
}

# eventually COMMAND... repeats a command until it succeeds.
eventually() {
  local deadline=$((SECONDS + 120))
  until "$@"; do
    ((SECONDS < deadline)) || fail "this has not succeeded in time: $*"
    sleep 0.2
  done
}

# mode PORT prints the role of a server, and fails if it does not serve.
mode() {
  (exec 3<>"/dev/tcp/127.0.0.1/$1" && printf srvr >&3 && timeout 5 cat <&3) 2>/dev/null | sed -n 's/^Mode: //p' | grep .
}

fail() {
  echo "$1"
  return 1
}

# prints TEXT COMMAND... demands that a command succeeds, and prints the text.
prints() {
  local output
  output=$("${@:2}" 2>&1) || fail "${*:2} has failed: $output"
  [[ $output == *"$1"* ]] || fail "${*:2} does not print $1: $output"
}

# refuses TEXT COMMAND... demands that a command fails, and prints the text.
refuses() {
  local output
  if output=$("${@:2}" 2>&1); then fail "${*:2} has succeeded: $output"; fi
  [[ $output == *"$1"* ]] || fail "${*:2} does not print $1: $output"
}
