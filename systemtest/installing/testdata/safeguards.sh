# shellcheck shell=bash
# Habits and mistakes around the playbooks, on the tutorial's cluster. These trials use the helpers of operator.sh.

# answering ANSWER PLAYBOOK FLAG... runs a playbook on a terminal, and gives this answer to every question.
answering() {
  local command=(ansible-playbook -i hosts "zabkeeper.cluster.$2" "${@:3}")
  (trap '' PIPE; while sleep 1 && printf '%s\r' "$1" 2>/dev/null; do :; done) |
    SHELL=/bin/bash ANSIBLE_NOCOLOR=1 script -qec "${command[*]@Q}" /dev/null
}
declines() { fails_with 'the answer was not yes' answering "$@"; }
all_run() { test "$(zabkeeper status | grep -E 'leader|follower' | grep -cF " $1")" = 3; }
folder() { find ./*tls* -type f | sort | xargs sha256sum; }
version() { zabkeeper version | cut -d ' ' -f 2; }

# The first argument is the release that has set the cluster up. On server 2, the package may not restart the server.
upgrades_without_a_question() {
  play apply --check | grep "changes from $1 to $(version)\."
  each 'printf "#!/bin/sh\nexit 101\n" | install /dev/stdin /usr/sbin/policy-rc.d' 2
  interrupt_at 'TASK .Wait until it serves' 1
  answering no apply | grep "changes from $1 to $(version)\."
  all_run "$(version)"
  each 'cmp /usr/bin/zabkeeper /proc/$(systemctl show --property MainPID --value zabkeeper-backup)/exe' 1
  await_health
}

rolls_back_without_a_question() {
  epoch=$(leader epoch)
  answering no apply -e 'zabkeeper_package=old/*.deb' | grep "to $1, which is a downgrade"
  all_run "$1"
  test "$(leader epoch)" = $((epoch + 1))
}

# The machine 10.0.0.4 has other uses.
reports_a_migrated_server() {
  on 10.0.0.4 'systemd-run --unit zabkeeper-zookeeper sleep 1d'
  reports "migrated: \['zabkeeper-zookeeper.service'" 10.0.0.4
  on 10.0.0.4 'systemctl stop zabkeeper-zookeeper'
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
  not grep 'could not be decoded\|port is in use' said
  cmp ~/store.p12 <(on 10.0.0.2 'cat /etc/zabkeeper/store.p12')
  cmp ~/expiring/server-2.pem <(on 10.0.0.2 'cat /etc/zabkeeper/server.pem')
  test "$before" = "$(folder)"
  ansible-vault decrypt $secrets
  rm tls/soon.pem
}

drill=(recover -e zabkeeper_recovery=drill)

asks_before_setting_a_cluster_back() {
  zabkeeper create /later
  before=$(state)
  declines y "${drill[@]}" -e zabkeeper_source=10.0.0.1:/backups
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
  reports 'restoring: true' 10.0.0.1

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
  fails_with 'has installed the .rpm' sh packaging/ansible/playbooks/files/package.sh deb

  process=$(systemctl show --property InvocationID zabkeeper)
  empty_rpm zabkeeper 99.0.0 nothing
  "${apply[@]}" -e zabkeeper_force=true | grep "from 99.0.0 to $(version), which is a downgrade"
  test "$process" != "$(systemctl show --property InvocationID zabkeeper)"
  rpm --query "zabkeeper-$(version)"
  zabkeeper get /kept
}
