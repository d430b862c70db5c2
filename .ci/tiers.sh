# How the parts run Go tests in each tier. .ci/run sources this file, and sets $full to true or false.

# go_test is 'go test' with a summary that names each skipped test and its reason. It leaves the tests' events in the file $events.
go_test() {
  local short=-short timeout=25m # the hosted workflow's limits follow these
  if $full; then short= timeout=45m; fi
  events=$(mktemp "$logs/$part.XXXX.json")
  "$top/bin/tools/gotestsum" --format pkgname --format-hide-empty-pkg --jsonfile "$events" -- -vet=off -timeout $timeout $short "$@"
}

isolated_test() { go_test -count=1 -exec "'$top/systemtest/isolate.sh'" "$@"; }

# system_test FOLDER... runs this tier's tests of these packages.
system_test() {
  local folder
  for folder; do
    if $full; then
      check isolated_test "./$folder"
    else
      check quick_test "$folder"
    fi
  done
}

# quick_test FOLDER runs the tests that quick.txt names. It fails if one of them does not exist.
quick_test() {
  local names name patterns=()
  names=$(awk -v folder="$1" '$1 == folder { for (i = 2; i <= NF; i++) print $i }' .ci/quick.txt)
  case $names in
  '') return ;;
  '*')
    isolated_test "./$1"
    return
    ;;
  esac
  for name in $names; do patterns+=("^Test${name//\//\$/^}\$"); done
  isolated_test -run "$(IFS='|' && echo "${patterns[*]}")" "./$1" || return
  for name in $names; do
    grep -qF "\"Test\":\"Test$name\"" "$events" || { echo "$1 has no Test$name; correct .ci/quick.txt" >&2; return 1; }
  done
}

# check_quick_list fails if quick.txt names a package that does not exist, because no part would miss it.
check_quick_list() {
  local folder
  for folder in $(awk '/^[^#]/ { print $1 }' .ci/quick.txt); do
    [ -d "$folder" ] || { echo "there is no package $folder; correct .ci/quick.txt" >&2; return 1; }
  done
}
