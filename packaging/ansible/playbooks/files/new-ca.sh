#!/bin/sh
# new-ca.sh STAGE PROGRAM changes the folder tls in the current directory. Each stage can be repeated, also after a later one.
set -eu
umask 077

# put FILE copies a file from new-tls in one step, because running programs may read it.
put() { cp -p "new-tls/$1" tls/next && mv tls/next "tls/$1"; }

case $1 in
make) # standard input has the node table
  rm -rf new-tls.part
  if [ -e tls/ca-key.pem ]; then
    "$2" cert --nodes /dev/stdin --dir new-tls.part --names-from tls --client ''
  else
    "$2" cert --nodes /dev/stdin --dir new-tls.part --client admin,client
  fi
  mv new-tls.part new-tls
  ;;
trust) # standard input has the CAs that a server trusts, in case the folder is lost
  if [ -e tls/ca.pem ]; then trusted=$(cat tls/ca.pem); else trusted=$(cat); fi
  case $trusted in *"$(cat new-tls/ca.pem)"*) [ ! -e tls/ca.pem ] || exit 0 ;; esac
  [ ! -d tls ] || cp -RLp tls "old-tls-$(date -u +%Y-%m-%dT%H-%M-%SZ)"
  mkdir -p tls
  printf '%s\n' "$trusted" | cat - new-tls/ca.pem >tls/next
  chmod 644 tls/next
  mv tls/next tls/ca.pem
  ;;
use)
  for file in new-tls/*.pem; do
    case ${file#*/} in ca.pem | ca-key.pem) ;; *) put "${file#*/}" ;; esac
  done
  ;;
distrust)
  rm -f tls/ca-key.pem
  [ ! -e new-tls/ca-key.pem ] || put ca-key.pem
  put ca.pem
  ;;
finish)
  mv new-tls new-tls.part
  rm -r new-tls.part
  ;;
esac
