#!/bin/sh
# certificates.sh MODE PROGRAM FOLDER FLAG... runs 'zabkeeper cert'. Each line of its input has a file's content in base64, and
# its name: nodes.txt, and tls/NAME for each file of FOLDER that Ansible has decrypted.
#
#   write    prints the files that it has written
#   check    changes nothing, and prints the names and contents of those files as YAML
#   foreign  changes nothing, and prints the certificates that were made for other machines
set -eu
mode=$1 program=$2 tls=$3
shift 3
work=$(mktemp -d /dev/shm/zabkeeper.XXXXXX 2>/dev/null || mktemp -d) # if possible, decrypted keys reach no disk
trap 'rm -r "$work"' EXIT
trap 'exit 1' HUP INT TERM

# encrypted FILE... prints those that are in Vault.
encrypted() { grep -ls '^[$]ANSIBLE_VAULT;' "$@" || true; }

# words joins the lines of its input.
words() { sort -u | paste -s -d ' ' -; }

# refuse WHY FILES
refuse() {
  echo "No certificate was made. Vault has encrypted files that are needed, because $1." >&2
  echo "Run 'ansible-vault decrypt $2', run the playbook again, and then encrypt those files and the new ones." >&2
  exit 1
}

# stop_at_undecrypted ends the script if 'cert' would take a file that this run has no password for as damaged, or would skip it.
stop_at_undecrypted() {
  case " $* " in
  *' --if-needed=False '*) [ -z "$(encrypted "$work"/tls/*.pem)" ] || refuse "all are renewed" "$(encrypted "$tls"/*.pem | words)" ;;
  esac
  names=$(encrypted "$work"/tls/ca*.pem "$work"/tls/server-*.pem | sed "s|^$work/||" | words)
  [ -n "$names" ] || return 0
  echo "warning: no certificate is made or renewed, because this run has no Vault password for $names; if one is due, decrypt that" >&2
  exit 0
}

# choose_writable prints those of the new files that need no encrypted key, and would replace no encrypted file.
choose_writable() {
  : >"$work/to-decrypt"
  while read -r file; do
    name=${file##*/}
    in_vault=$(encrypted "$tls/ca-key.pem" "$tls/$name")
    why=$(sed -n "s/^made $name, because it was //p" "$work/said")
    if [ -z "$in_vault" ]; then
      echo "$name"
    elif [ "${why#only valid until}" != "$why" ]; then
      echo "warning: $name is $why; to renew it, run 'ansible-vault decrypt $(echo "$in_vault" | words)', and this playbook" >&2
    else
      echo "$in_vault" >>"$work/to-decrypt"
      if [ -n "$why" ]; then echo "$name is $why"; else echo "all are renewed"; fi >>"$work/reasons"
    fi
  done <"$work/made"
  [ ! -s "$work/to-decrypt" ] || refuse "$(uniq "$work/reasons" | paste -s -d , - | sed 's/,\([^ ]\)/, \1/g')" "$(words <"$work/to-decrypt")"
}

# The usual run needs no copy, so it does not depend on the folder's other files, which may be unreadable.
in_place=false
if [ "$mode" = write ] && [ -z "$(encrypted "$tls"/*.pem)" ]; then
  in_place=true
elif [ -d "$tls" ]; then
  cp -RL "$tls" "$work/tls"
  chmod -R u+w "$work/tls"
fi
while read -r content name; do
  [ -z "$name" ] || echo "$content" | base64 -d >"$work/$name"
done

if [ "$mode" = foreign ]; then
  "$program" cert --nodes "$work/nodes.txt" --dir "$work/tls" --foreign
  exit
fi
if $in_place; then
  "$program" cert --nodes "$work/nodes.txt" --dir "$tls" "$@"
  exit
fi

stop_at_undecrypted "$@"
status=0
"$program" cert --nodes "$work/nodes.txt" --dir "$work/tls" "$@" >"$work/printed" 2>"$work/said" || status=$?
sed "s|$work/tls|$tls|g; /^made /d; /^valid until /d; /--client is empty/d" "$work/said" >&2
[ $status = 0 ] || exit $status
# A renewal also prints ca.pem, which it leaves as it is.
if [ -e "$tls/ca.pem" ]; then sed '\|/ca\.pem$|d' "$work/printed"; else cat "$work/printed"; fi >"$work/made"
choose_writable >"$work/writable"
while read -r name; do
  if [ "$mode" = check ]; then
    echo "$name: '$(base64 <"$work/tls/$name" | tr -d '\n')'"
  else
    cp -p "$work/tls/$name" "$tls/next" # in two steps, because running programs may read the file
    mv "$tls/next" "$tls/$name"
    echo "$tls/$name"
  fi
done <"$work/writable"
