# shellcheck shell=bash
# What an operator types on the tutorial's cluster, beside the manual's procedures. Each trial is a function, and runs with 'set -e'.

# Helpers

on() { ssh "$1" sudo sh -ec "'${2//\'/\'\\\'\'}'"; }

# play PLAYBOOK FLAG... also appends its output to the file 'played'.
play() { ansible-playbook -i hosts "zabkeeper.cluster.$1" "${@:2}" 2>&1 | tee -a played; }

not() { ! "$@"; }

# fails_with TEXT COMMAND...
fails_with() {
  if "${@:2}" >said 2>&1 || ! grep -e "$1" said; then
    echo "not refused with '$1': ${*:2}"
    cat said
    return 1
  fi
}

# each COMMAND [MACHINE...] runs a command on the tutorial's machines, or on those with these last parts of an address.
each() {
  local machines=${*:2} n
  for n in ${machines:-1 2 3}; do on "10.0.0.$n" "$1"; done
}
processes() { each 'systemctl show --property InvocationID --value zabkeeper' "$@"; }
state() {
  each 'systemctl show --property InvocationID zabkeeper zabkeeper-backup; find /etc/zabkeeper -type f | sort | xargs sha256sum' "$@"
}
all_differ() { not grep -Ff <(echo "$1") <<<"$2"; }

leader() { zabkeeper status -o json | python3 -c "import json, sys; print(json.load(sys.stdin)['leader']['$1'])"; }
followers() { printf '%s\n' 1 2 3 | grep -vx "$(leader number)" | xargs; }
await_health() { until zabkeeper status -o json | grep -q '"level": *"\(ok\|notice\)"'; do sleep 0.5; done; }
limit_connections() { sed -i -e "1i max_client_connections = $1" -e '/^max_client_connections/d' cluster.toml; }
logs_in() { zabkeeper cli --cert tls/client.pem --auth "sasl:$2" --server "$1:2181" whoami; }

# refused TEXT SED_SCRIPT FILE [FLAG...] edits a file for one run, which must fail.
refused() {
  cp "$3" kept
  sed -i "$2" "$3"
  fails_with "$1" play apply "${@:4}"
  mv kept "$3"
}

# reports FACT MACHINE [NAME] runs the survey without Ansible. TestCollectionRefuses shows what the playbooks make of such a fact.
reports() { ssh "$2" sudo sh -s "${3:-$2}" password server.toml <"$scripts/survey.sh" | grep -e "$1"; }
scripts=~/zabkeeper/packaging/ansible/playbooks/files

# interrupt_at PATTERN COUNT presses Ctrl-C when the playbook apply has printed a line so often.
interrupt_at() {
  : >said
  setsid env --default-signal=INT ansible-playbook -i hosts zabkeeper.cluster.apply >said 2>&1 &
  local playbook=$!
  until [ "$(grep -c "$1" said)" -ge "$2" ]; do
    kill -0 $playbook || { cat said; return 1; }
    sleep 0.1
  done
  # Python ignores a Ctrl-C that arrives while Ansible forks the worker for a task, so one is not always enough.
  while kill -INT -- -$playbook 2>/dev/null; do sleep 0.5; done
  not wait $playbook && grep 'User interrupted' said || { cat said; return 1; }
}

as_digest() { printf 'addauth digest %s\n%s\n' "$1" "$2" | zabkeeper cli --cert tls/client.pem; }
create_as_super() { as_digest "super:$1" 'create -e /zookeeper/quota/probe'; }
restore() { on 10.0.0.1 "zabkeeper backup restore --auth sasl:backup:change-me $* /backups"; }
await_archive() {
  until moment=$(date -u +%FT%T.%NZ); sleep 1.5; restore --path /app --dry-run --at "$moment"; do :; done
}

refuses_strangers() {
  local get="zabkeeper get /app --server $1:2181"
  until $get --cert tls/client.pem; do sleep 0.2; done
  not env -u ZABKEEPER_CA -u ZABKEEPER_CERT $get --timeout 300ms
  not env -u ZABKEEPER_CERT $get --timeout 300ms
  fails_with 'log in\|authentic' env -u ZABKEEPER_AUTH $get --cert tls/client.pem
  fails_with 'permission denied' $get --cert tls/shop.pem --auth sasl:backup:change-me
  not $get --cert tls/admin.pem --auth sasl:bob:first-pw
  not zabkeeper node invite --server "$1:2181" --cert tls/client.pem
  test "$(on "$1" 'grep -rl "PRIVATE KEY" /etc/zabkeeper /root /home /tmp /run/zabkeeper* || true')" = /etc/zabkeeper/server.pem
}

mount_data_disk() { on "$1" 'cd /var/lib; mkdir -p zabkeeper/lost+found; mount --bind zabkeeper zabkeeper'; }
use_log_disk() {
  on "$1" 'systemctl stop zabkeeper
    install -d -o zabkeeper /disk2/zabkeeper
    mv /var/lib/zabkeeper/log /disk2/zabkeeper
    ln -s /disk2/zabkeeper/log /var/lib/zabkeeper/log
    systemctl start zabkeeper'
  until zabkeeper get /app --server "$1:2181"; do sleep 0.2; done
}

# The clients

# start_clients starts one client that holds a lock, and one that notes which of its writes were acknowledged.
start_clients() {
  zabkeeper create /load
  (zabkeeper lock --session-timeout 40s /held -- sh -c ': >holds; until test -e finished; do sleep 0.5; done' && : >held) >holder.log 2>&1 &
  (
    until test -e finished; do
      if zabkeeper create /load/$((++i)); then echo $i >>acknowledged; fi
      sleep 0.5
    done
    : >written
  ) >/dev/null 2>&1 &
  until test -e holds -a -s acknowledged; do sleep 0.1; done
}

stop_clients() {
  : >finished
  until test -e written; do sleep 0.1; done
  timeout 60 sh -c 'until test -e held; do sleep 0.1; done' || { echo 'the session was lost'; cat holder.log; return 1; }
  nothing_is_lost
}

nothing_is_lost() {
  zabkeeper cli sync /load
  zabkeeper ls /load >stored
  not grep -vxFf stored acknowledged
  wc -l acknowledged
}

# The trials

preview_creates_nothing() {
  play apply --check -e zabkeeper_create=true
  test ! -e tls
  each 'test ! -e /usr/bin/zabkeeper'
}

# Debian's installer gives a machine's own name a loopback address.
reports_a_loopback_name() {
  on 10.0.0.2 'echo 127.0.1.1 second >>/etc/hosts'
  reports 'name_is_loopback: true' 10.0.0.2 second
}

# While the servers elect a leader, 'status' fails and prints nothing. Here, it does so every other time on server 1.
waits_for_a_leader() {
  ssh 10.0.0.1 sudo install /dev/stdin /usr/local/bin/zabkeeper <<'END'
#!/bin/sh
if [ "$1" = status ] && ! rmdir /run/has-failed 2>/dev/null; then
  mkdir /run/has-failed
  exit 1
fi
exec /usr/bin/zabkeeper "$@"
END
  echo 'client_address = ":2181"' >server-1.toml # needs a restart
  play apply | tee said
  grep 'RETRYING.*Ask the leader' said
  grep 'RETRYING.*Wait until all serve' said
  on 10.0.0.1 'rm /usr/local/bin/zabkeeper'
  rm server-1.toml
  play apply
}

# The collection also works from the checkout, and whatever the order of the hosts.
second_run_changes_nothing() {
  before=$(state)
  { grep -v '^10' hosts; grep '^10' hosts | tac; } >reordered
  ansible-playbook -i reordered ~/zabkeeper/packaging/ansible/playbooks/apply.yml | tee said
  test "$(grep -c 'changed=0 .*failed=0' said)" = 3
  test "$before" = "$(state)"
}

# The backups get their login in the same run. One password looks like a template.
require_logins() {
  printf 'sasl.users.%s\n' 'app = "pw"' 'backup = "change-me"' 'carol = "{{ carol-secret-1"' >>passwords.toml
  echo 'ZABKEEPER_AUTH=sasl:backup:change-me' >backup.env
  sed -i -e 's/^\[tls\].*/&\naddress = ":2281"/' -e '1i enforce_auth = ["sasl"]' cluster.toml
  sed -i 's/--every 1h --keep 48/--continuous --keep 30/' hosts
  play apply
  logs_in 10.0.0.2 'carol:{{ carol-secret-1'
}

preview_shows_no_secret() {
  before=$(state)
  limit_connections 61
  sed -i s/carol-secret-1/carol-secret-2/ passwords.toml
  play apply --check --diff -vvv -e zabkeeper_renew=true >said
  grep '^+max_client_connections = 61' said
  grep 'changed.*item=passwords.toml' said
  test "$before" = "$(state)"
  cmp tls/server-1.pem <(on 10.0.0.1 'cat /etc/zabkeeper/server.pem')
}

refuses_mistakes_in_files() {
  before=$(state)
  echo 'enforce_aut = ["sasl"]' >server-3.toml
  fails_with 'unknown key' play apply
  rm server-3.toml
  fails_with 'has no rpm' ssh 10.0.0.1 sudo sh -s rpm <"$scripts/package.sh"
  test "$before" = "$(state)"
}

install_package_on() {
  ssh "$1" 'cat >zabkeeper.deb' <./*.deb
  on "$1" 'dpkg -i zabkeeper.deb'
}

refuses_another_clusters_data() {
  install_package_on 10.0.0.15
  on 10.0.0.15 'systemctl start zabkeeper; zabkeeper create /theirs; systemctl stop zabkeeper'
  before=$(state)
  refused 'different clusters' '$a 10.0.0.15 zabkeeper_id=4' hosts
  test "$before" = "$(state)"
  on 10.0.0.15 'rm -r /var/lib/zabkeeper'
}

reports_edits_on_servers() {
  reports 'ours: true' 10.0.0.3
  on 10.0.0.3 'echo "# theirs" >>/etc/zabkeeper/server.toml'
  reports 'ours: false' 10.0.0.3
}

limit_changes_one_server() {
  before=$(state 1 2) process=$(processes 3)
  play apply --limit 10.0.0.3 -e zabkeeper_overwrite=true --diff -vvv >said
  test "$before" = "$(state 1 2)"
  test "$process" != "$(processes 3)"
  on 10.0.0.3 'test $(grep -c 7101 /etc/zabkeeper/nodes.txt) = 3'
}

# A sidecar with a login can move clients that have logged in.
give_sidecar_a_login() {
  echo 'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="app" password="pw"; };' >/etc/zabkeeper/app.conf
  sed -i 's,--keep-connections,& --jaas /etc/zabkeeper/app.conf,' /usr/share/doc/zabkeeper/packaging/sidecar/zabkeeper-sidecar.service
}

# The sidecar must hide these restarts from a client without a certificate.
finishes_after_interrupt() {
  env -u ZABKEEPER_CA -u ZABKEEPER_CERT zabkeeper watch --initial /app --server 127.0.0.1:2181 >watched 2>&1 &
  watcher=$!
  until grep workers watched; do sleep 0.1; done
  before=$(processes) epoch=$(leader epoch)
  limit_connections 62
  interrupt_at 'TASK .Wait until it serves' 1
  play apply
  all_differ "$before" "$(processes)"
  test "$(leader epoch)" = $((epoch + 1))
  await_health

  curl -s 127.0.0.1:8180/metrics >metrics
  grep 'moves_total [1-9]' metrics
  not grep -E '(disconnects|not_kept)_total\S* [1-9]' metrics
  kill $watcher
  systemctl stop zabkeeper-sidecar
}

stops_at_a_server_that_stays_down() {
  read -r first second <<<"$(followers)"
  others="$second $(leader number)"
  before=$(processes $others)
  each 'mkdir /run/systemd/system/zabkeeper.service.d
    printf "[Service]\nExecStartPre=/bin/false\n" >/run/systemd/system/zabkeeper.service.d/broken.conf
    systemctl daemon-reload' $first
  limit_connections 63
  fails_with "10.0.0.$first.*Unable to restart" play apply
  test "$before" = "$(processes $others)"
  each 'rm -r /run/systemd/system/zabkeeper.service.d; systemctl daemon-reload' $first
  play apply
  all_differ "$before" "$(processes $others)"
}

# Server 2 is off.
changes_passwords_without_a_machine() {
  before=$(processes 1 3)
  sed -i 's/^sasl.users.carol.*/sasl.users.carol = "carol-secret-3"/' passwords.toml
  fails_with 'old passwords and rules: 10.0.0.2' play apply -e zabkeeper_renew=true
  logs_in 10.0.0.3 carol:carol-secret-3
  cmp tls/server-3.pem <(on 10.0.0.3 'cat /etc/zabkeeper/server.pem')

  refused 'no quorum would remain.*old passwords and rules: 10.0.0.2' 's/^max_client_connections.*/max_client_connections = 64/' \
    cluster.toml -e zabkeeper_timeout=2
  test "$before" = "$(processes 1 3)"
}

serves_the_machine_that_is_back() {
  play apply
  logs_in 10.0.0.2 carol:carol-secret-3
}

join_by_command() {
  zabkeeper cert --nodes <(echo 5 10.0.0.15 7101 7201 2181) --dir tls --if-needed
  mkdir joining
  cp passwords.toml access.toml tls/ca.pem joining
  cp tls/server-5.pem joining/server.pem
  printf 'id = 5\njoin = "%s"\njoin_token = "%s"\n' "$ZABKEEPER_SERVERS" "$(zabkeeper node invite)" >joining/server.toml
  grep -v '^nodes' cluster.toml >>joining/server.toml
  tar -c -C joining . | on 10.0.0.15 'cd /etc/zabkeeper; tar -x --no-overwrite-dir; chown zabkeeper ./*; systemctl enable --now zabkeeper'
  zabkeeper node add --observer 10.0.0.15:2181

  on 10.0.0.15 'systemctl kill --signal KILL zabkeeper; systemctl stop zabkeeper; rm -r /var/lib/zabkeeper*
    sed -i /^join_token/d /etc/zabkeeper/server.toml; systemctl start zabkeeper'
  zabkeeper node replace 10.0.0.15:2181
}

takes_over_a_joined_server() {
  echo "10.0.0.15 zabkeeper_id=5 zabkeeper_row=role=observer zabkeeper_ports=[7101,7201,2181]" >>hosts
  play apply -e zabkeeper_overwrite=true
  zabkeeper node list | grep '10.0.0.15.*observer'
}

# The observer is off.
replaces_a_disk_beside_a_dead_observer() {
  on 10.0.0.2 'systemctl kill --signal KILL zabkeeper; systemctl stop zabkeeper; rm -r /var/lib/zabkeeper'
  fails_with 'old passwords and rules: 10.0.0.15' play apply
  zabkeeper status --may-stop 1
  sed -i '/^10.0.0.15 /s/$/ zabkeeper_absent=true/' hosts
  play apply
  not grep 10.0.0.15 <(zabkeeper node list)
  sed -i '/^10.0.0.15 /d' hosts
}

# Without a terminal, a run stops after each stage. A failure leaves new-tls too, with which the manual's command must continue.
fail_to_replace_the_ca() {
  zabkeeper cert --dir tls --host balancer.example --if-needed
  cp -r tls leaked
  each 'mv /usr/bin/zabkeeper /usr/bin/zabkeeper.real
    printf "#!/bin/sh\ntest \$1 != config && exec zabkeeper.real \"\$@\"\n" | install /dev/stdin /usr/bin/zabkeeper' 2
  fails_with 'Stopped after the stage trust' play replace_ca
  cmp leaked/server-1.pem tls/server-1.pem
  fails_with 'Check the new certificate' play replace_ca
  each 'mv /usr/bin/zabkeeper.real /usr/bin/zabkeeper' 2
  fails_with 'Stopped after the stage use' play replace_ca
  zabkeeper get /app --cert leaked/admin.pem
  fails_with 'Stopped after the stage distrust' play replace_ca
  cp new-tls/ca.pem begun.pem
  processes >before-new-ca
}

old_keys_are_locked_out() {
  cmp begun.pem tls/ca.pem
  cmp leaked/ca-key.pem old-tls-*/ca-key.pem
  test ! -e new-tls
  openssl x509 -in tls/server-1.pem -noout -text | grep balancer.example
  not zabkeeper get /app --cert leaked/admin.pem --timeout 2s
  all_differ "$(cat before-new-ca)" "$(processes)"
}

# Without a time, this would restore the mistake.
undo_subtree() {
  await_archive
  good=$moment
  zabkeeper set /app oops
  await_archive
  fails_with --at restore --path /app
  restore --path /app --at "$good"
  zabkeeper get /app | grep workers
}

replaces_lost_certificates() {
  cp tls/shop.pem shop.pem
  rm -r tls
  play replace_ca -e zabkeeper_consent=true
  zabkeeper cert --dir tls --client shop --if-needed
  not zabkeeper get /shop --cert shop.pem --timeout 2s
}

recovery_checks_first() {
  before=$(state)
  fails_with /nothing play recover -e zabkeeper_recovery=january -e zabkeeper_source=10.0.0.1:/nothing
  play recover --check -e zabkeeper_recovery=january -e zabkeeper_source=10.0.0.1:/var/lib/zabkeeper
  test "$before" = "$(state)"
  zabkeeper get /app
  each 'systemctl stop zabkeeper'
  each 'cd /var/lib/zabkeeper; find -L log snap -type f | sort | xargs sha256sum' 1 >source.sums
}

repeated_recovery_changes_nothing() {
  each 'cd /var/lib/zabkeeper/saved-january; find -L log snap -type f | sort | xargs sha256sum' 1 | cmp - source.sums
  each 'test -L /var/lib/zabkeeper/log; ls /disk2/zabkeeper/log/log.*' 1
  zabkeeper create /load/last
  echo last >>acknowledged
  before=$(state)
  play recover -e zabkeeper_recovery=january -e zabkeeper_source=10.0.0.1:/var/lib/zabkeeper
  test "$before" = "$(state)"
  nothing_is_lost
  await_archive
}

# Server 2 is off, and the two others lose their data.
recovers_a_second_disaster() {
  each 'systemctl stop zabkeeper; find -L /var/lib/zabkeeper/ -type f -delete' 1 3
  sed -i 's/^10.0.0.2 /10.0.0.14 /' hosts
  on 10.0.0.14 'rm -f /etc/zabkeeper/ca.pem' # it was removed before the CA was replaced
  play recover -e zabkeeper_recovery=february -e zabkeeper_source=10.0.0.1:/backups
  nothing_is_lost
}

nothing_has_a_secret() {
  local secrets='carol-secret\|change-me\|change me\|PRIVATE KEY'
  secrets+="\|$(head -c 30 passwords.toml | base64)\|$(head -c 21 backup.env | base64)"
  not grep -e "$secrets" played
  each 'journalctl --all' "$@" | grep -v 'COMMAND=.*\(backup restore --auth\|grep -rl\)' >journals # the test has typed these
  grep -q 'ansible-' journals
  not grep -e "$secrets" journals
}
