# shellcheck shell=bash
# Habits and mistakes around the playbooks, on the tutorial's cluster. These trials use the helpers of operator.sh.

# answering ANSWER PLAYBOOK FLAG... runs a playbook on a terminal, and gives this answer to every question.
answering() {
  local command=(ansible-playbook -i hosts "zabkeeper.cluster.$2" "${@:3}")
  (trap '' PIPE; while sleep 1 && printf '%s\r' "$1" 2>/dev/null; do :; done) |
    SHELL=/bin/bash ANSIBLE_NOCOLOR=1 script -qec "${command[*]@Q}" /dev/null
}
declines() { fails_with 'the answer was not yes' answering "$@"; }
folder() { find ./*tls* -type f | sort | xargs sha256sum; }
version() { zabkeeper version | cut -d ' ' -f 2; }

# The first argument is the release that has set the cluster up.
upgrades_without_a_question() {
  play apply --check | grep "changes from $1 to $(version)\."
  answering no apply | grep "changes from $1 to $(version)\."
  all_run "$(version)"
}

rolls_back_without_a_question() {
  answering no apply -e 'zabkeeper_package=old/*.deb' | grep "to $1, which is a downgrade"
  all_run "$1"
}

shows_warnings() {
  printf '["/"]\nwrite = ["sasl:apq"]\n' >access.toml
  cp cluster.toml kept
  sed -i '1i access_file = "access.toml"' cluster.toml
  play apply --check >said
  grep 'warning: access.toml.*apq' said
  not grep 'port is in use' said
  mv kept cluster.toml
  rm access.toml
}

# The machine 10.0.0.4 has other uses.
refuses_a_busy_machine() {
  new='$a 10.0.0.4 zabkeeper_id=4'
  refused 'Run the playbook without --limit' "$new" hosts --limit 10.0.0.4
  not grep 'fatal.*\(zabkeeper_create\|recover\)' said
  on 10.0.0.4 'systemd-run --unit zabkeeper-zookeeper sleep 1d'
  refused 'does not manage migrated clusters' "$new" hosts
  on 10.0.0.4 'systemctl stop zabkeeper-zookeeper; systemd-run --unit other python3 -m http.server 2181'
  until curl -s 10.0.0.4:2181 >/dev/null; do sleep 0.2; done
  refused 'Another program.*:2181' "$new" hosts
  on 10.0.0.4 'systemctl stop other; test ! -e /usr/bin/zabkeeper'
  rm tls/server-4.pem
}

asks_before_sharing_the_ca() {
  before=$(folder)
  mv hosts tls/ca-key.pem ~
  { grep -v '^10' ~/hosts; echo '10.0.0.4 zabkeeper_id=1'; } >hosts
  declines y apply -e zabkeeper_create=true
  grep 'server-1.pem was made for 10.0.0.1' said
  mv ~/hosts .
  mv ~/ca-key.pem tls
  test "$before" = "$(folder)"
  on 10.0.0.4 'test ! -e /etc/zabkeeper'
}

asks_before_replacing_a_missing_ca() {
  before=$(state)
  mv tls elsewhere
  declines no replace_ca
  grep 'locks out every application' said
  test ! -e tls -a ! -e new-tls
  mv elsewhere tls
  test "$before" = "$(state)"
}

refuses_a_renewal_without_the_key() {
  mv tls/ca-key.pem .
  fails_with 'Nothing was renewed.*no ca-key.pem' play apply -e zabkeeper_renew=true
  mv ca-key.pem tls
}

# Server 1 makes the backups, so the runs need no other machine.
fails_while_backups_fail() {
  cp hosts kept
  sed -i 's/--keep 48/--keep 2d/' hosts
  for _ in 1 2; do fails_with 'backup service on 10.0.0.1 does not work.*2d' play apply --limit 10.0.0.1; done
  mv kept hosts
  echo 'sasl.users.backup = "first"' >>passwords.toml
  echo 'ZABKEEPER_AUTH=sasl:backup:first' >backup.env
  play apply
  sed -i s/first/second/ passwords.toml
  fails_with 'refuse its login' play apply --limit 10.0.0.1
  sed -i s/first/second/ backup.env
}

works_with_vault() {
  export ANSIBLE_VAULT_PASSWORD_FILE=~/vault
  echo a password >~/vault
  head -c 2000 /dev/urandom | tee store.p12 >~/store.p12
  sed -i '/^\[zabkeeper:vars\]/a zabkeeper_extra_files=["store.p12"]' hosts
  cp -r tls ~/expiring
  zabkeeper cert --dir ~/expiring --client '' # the servers must get their new keys from Vault
  cp ~/expiring/server-*.pem tls
  openssl req -new -key tls/client.pem -subj /CN=soon | openssl x509 -req -CA tls/ca.pem -CAkey tls/ca-key.pem -days 0 >soon.pem
  openssl pkey -in tls/client.pem | cat soon.pem - >tls/soon.pem
  secrets="passwords.toml store.p12 $(grep -l 'PRIVATE KEY' tls/*)"
  ansible-vault encrypt $secrets
  before=$(folder)

  play apply >said
  grep 'warning: soon.pem is only valid until.*ansible-vault decrypt' said
  not grep 'could not be decoded' said
  cmp ~/store.p12 <(on 10.0.0.2 'cat /etc/zabkeeper/store.p12')
  cmp ~/expiring/server-2.pem <(on 10.0.0.2 'cat /etc/zabkeeper/server.pem')
  refused 'ansible-vault decrypt .*/ca-key.pem' '$a 10.0.0.4 zabkeeper_id=4' hosts
  fails_with 'ansible-vault decrypt tls/admin.pem' play replace_ca
  fails_with 'Add --ask-vault-pass' env -u ANSIBLE_VAULT_PASSWORD_FILE ansible-playbook -i hosts zabkeeper.cluster.apply
  test "$before" = "$(folder)"

  ansible-vault decrypt tls/ca-key.pem
  before=$(folder)
  fails_with 'ansible-vault decrypt .*/server-1.pem' play apply -e zabkeeper_renew=true
  test "$before" = "$(folder)"
  ansible-vault decrypt ${secrets/tls\/ca-key.pem/}
  rm tls/soon.pem
}

drill=(recover -e zabkeeper_recovery=drill)

refuses_useless_restore_flags() {
  before=$(state)
  from=("${drill[@]}" -e zabkeeper_source=10.0.0.1:/backups)
  fails_with 'with --dry-run in zabkeeper_restore_flags' play "${from[@]}" -e zabkeeper_restore_flags=--dry-run
  fails_with 'would not get --at' play "${from[@]}" -e zabkeeper_restore_flags='--wait=30s --at=15m'
  test "$before" = "$(state)"
}

asks_before_setting_a_cluster_back() {
  zabkeeper create /later
  before=$(state)
  fails_with 'Without a terminal' play "${drill[@]}" -e zabkeeper_source=10.0.0.1:/backups </dev/null
  declines no "${drill[@]}" -e zabkeeper_source=10.0.0.1:/backups
  grep 'The cluster has a leader' said
  grep '10.0.0.2 has later data than the source' said
  grep 'has the state as of 20.*, up to zxid 0x' said
  test "$before" = "$(state)"
}

# The restore fails on server 1, and the operator turns to server 2. Only server 3 has the data of an earlier recovery.
marks_only_the_restored_voter() {
  zabkeeper set /later wanted
  moment=$(zabkeeper stat /later | sed -n 's/^mZxid = //p')
  zabkeeper set /later mistake
  on 10.0.0.3 'zabkeeper backup restore --data /var/lib/zabkeeper/saved-old --id 3 --above 0x7000000000000 /var/lib/zabkeeper'
  on 10.0.0.1 'printf "#!/bin/sh\ntest \$1 != backup && exec /usr/bin/zabkeeper \"\$@\"\n" | install /dev/stdin /usr/local/bin/zabkeeper'
  not answering no "${drill[@]}" -e zabkeeper_source=10.0.0.1:/backups -e zabkeeper_consent=true
  on 10.0.0.1 'rm /usr/local/bin/zabkeeper; test -d /var/lib/zabkeeper/restoring'
  each 'test ! -e /var/lib/zabkeeper/restoring -a -d /var/lib/zabkeeper/saved-drill' 2 3
  fails_with 'A restore on 10.0.0.1 has not finished' play apply -e zabkeeper_create=true

  answering yes "${drill[@]}" -e zabkeeper_source=10.0.0.2:/var/lib/zabkeeper -e "zabkeeper_restore_at=$moment" \
    -e zabkeeper_restore_flags=--above=0x1 >said || { cat said; return 1; }
  not grep 'takes one value' said
  grep 'has later data than the source' said
  not grep 'The cluster has a leader' said
  test "$(zabkeeper get /later)" = wanted
  test "$(leader epoch)" -gt $((0x70000 + 2000))
}

# The .rpm, on a single machine

# empty_rpm NAME VERSION PROVIDES enters a package without files into rpm's database.
empty_rpm() {
  printf '%s\n' "Name: $1" "Version: $2" 'Release: 1' 'Summary: -' 'License: -' 'BuildArch: noarch' "Provides: $3" '%description' '%files' >empty.spec
  rpmbuild --quiet -bb --define "_topdir $PWD/rpmbuild" empty.spec
  rpm --upgrade --justdb --noscripts "rpmbuild/RPMS/noarch/$1-$2-1.noarch.rpm"
}

installs_the_rpm() {
  empty_rpm shadow-utils 1 /bin/sh
  printf '%s\n' '[zabkeeper]' \
    "10.0.0.1 zabkeeper_id=1 ansible_connection=local zabkeeper_package=bin/packages/*.rpm zabkeeper_program=$PWD/bin/zabkeeper" >hosts
  apply=(ansible-playbook -i hosts packaging/ansible/playbooks/apply.yml)
  "${apply[@]}" -e zabkeeper_create=true | tee said
  grep "changes from none to $(version)" said
  zabkeeper create /kept
  "${apply[@]}" | grep 'changed=0 .*failed=0'
  fails_with 'has installed the .rpm' "${apply[@]}" -e 'zabkeeper_package=bin/packages/*.deb'

  process=$(systemctl show --property InvocationID zabkeeper)
  empty_rpm zabkeeper 99.0.0 nothing
  "${apply[@]}" -e zabkeeper_force=true | grep "from 99.0.0 to $(version), which is a downgrade"
  test "$process" != "$(systemctl show --property InvocationID zabkeeper)"
  rpm --query "zabkeeper-$(version)"
  zabkeeper get /kept
}
