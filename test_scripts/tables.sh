# What start_servers.sh knows about node tables. It sets $binary.

# servers TABLE prints the number and the client address of each server. The program gets no time to ask them.
servers() {
  { "$binary" status --nodes "$1" --timeout 1ns 2>/dev/null || true; } | sed -n 's/^\([0-9][0-9]*\)  *\([^ ]*:[0-9]*\) .*/\1 \2/p'
}

# rows TABLE prints the rows in a form that can be compared: without comments, and without what spreadsheets add.
rows() (
  export LC_ALL=C
  tr -d '\000[]' <"$1" | tr '\r,;"' '\n   ' | tr -c '[:graph:]\n' ' ' | sed 's/#.*//; s/  */ /g; s/^ //; s/ $//; /^$/d' | sort -n
)

# voters ROWS prints the number, the weight and the group of each voter. A server without ports for others counts as a different one.
voters() { sed -E '/role=observer/d; s/ (admin|priority|role)=[^ ]*//g; s/^([0-9]+) [^ ]+( [0-9]+){3}/\1/' <<<"$1"; }

# includes ROWS OTHER_ROWS: each of the other rows is among the first.
includes() { ! grep -qvxF -e "$1" <<<"$2"; }

# can_follow OLD_ROWS NEW_ROWS: a cluster can make this change of its members by itself, because the voters that stay are a
# majority.
can_follow() {
  local old new staying
  old=$(voters "$1")
  new=$(voters "$2")
  [ "$old" != "$new" ] || return 0
  case $old in *weight=* | *group=*) return 1 ;; esac
  staying=$(grep -cxF -e "$old" <<<"$new") || return 1
  ((2 * staying > $(grep -c . <<<"$old")))
}
