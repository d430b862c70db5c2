package installing

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// requireLogins adds required logins, access rules and a separate TLS port to the running cluster.
const requireLogins = `
printf '["/"]\nwrite = ["sasl:app"]\n' >access.toml &&
printf '[sasl.users]\napp = "pw"\nbackup = "change-me"\n' >>cluster.toml &&
sed -i 's/^\[tls\].*/&\naddress = ":2281"/' cluster.toml &&
sh copy.sh && sh restart.sh &&
export ZABKEEPER_AUTH=sasl:app:pw &&
sed -i -e '1i enforce_auth = ["sasl"]' -e '1i access_file = "access.toml"' cluster.toml &&
sh copy.sh && sh restart.sh
`

// withLogins adds the logins that the manual's commands need on that cluster. --auth replaces
// $ZABKEEPER_AUTH, so a digest user has to add its password in the shell.
var withLogins = strings.NewReplacer(
	"backup restore", "backup restore --auth sasl:backup:change-me",
	"zabkeeper get /anna --cert tls/client.pem --auth digest:anna:", "get_as_anna ",
	"zabkeeper node invite --cert tls/client.pem --auth digest:super:", "create_as_super ",
)

// shellFunctions are used by the test's own commands.
const shellFunctions = `
as_digest() { printf 'addauth digest %s\n%s\n' "$1" "$2" | zabkeeper cli --cert tls/client.pem; }
get_as_anna() { as_digest anna:$1 'get /anna'; }
create_as_super() { as_digest super:$1 'create -e /zookeeper/quota/probe'; }
restore() { ssh root@10.0.0.1 "zabkeeper backup restore --auth sasl:backup:change-me $* /backups"; }
await_archive() {
	until moment=$(date -u +%FT%T.%3NZ); sleep 1.5; restore --path /app --dry-run --at $moment; do :; done
}
fails_with() { # TEXT COMMAND...
	! "${@:2}" >said 2>&1 && grep -e "$1" said || { echo "not refused with '$1': ${*:2}"; cat said; false; }
}
refuses_strangers() {
	local get="zabkeeper get /app --server $1:2181"
	until $get --cert tls/client.pem; do sleep 0.2; done
	! env -u ZABKEEPER_CA -u ZABKEEPER_CERT $get --timeout 300ms &&
	! env -u ZABKEEPER_CERT $get --timeout 300ms &&
	fails_with 'log in\|authentic' env -u ZABKEEPER_AUTH $get --cert tls/client.pem &&
	fails_with 'permission denied' $get --cert tls/client.pem --auth sasl:backup:change-me &&
	! $get --cert tls/admin.pem --auth sasl:bob:first-pw &&
	! zabkeeper node invite --server $1:2181 --cert tls/client.pem &&
	test "$(ssh root@$1 "grep -rl 'PRIVATE KEY' /etc/zabkeeper /root /tmp")" = /etc/zabkeeper/server.pem
}
mount_data_disk() { ssh root@$1 'cd /var/lib && mkdir -p zabkeeper/lost+found && mount --bind zabkeeper zabkeeper'; }
use_log_disk() {
	ssh root@$1 'set -e
		systemctl stop zabkeeper
		install -d -o zabkeeper /disk2/zabkeeper
		mv /var/lib/zabkeeper/log /disk2/zabkeeper
		ln -s /disk2/zabkeeper/log /var/lib/zabkeeper/log
		systemctl start zabkeeper' &&
	until zabkeeper get /app --server $1:2181; do sleep 0.2; done
}
is_closed() { ! (: </dev/tcp/$1/2181) && ! (: </dev/tcp/$1/2281); }
`

// backUpContinuously changes the tutorial's backup service.
const backUpContinuously = `
sed -i 's/--every 1h --keep 48/--continuous --keep 30/' zabkeeper-backup.service &&
scp zabkeeper-backup.service root@10.0.0.1:/etc/systemd/system &&
ssh root@10.0.0.1 systemctl daemon-reload
`

// undoSubtree brings back one znode. Without a time, that would restore the mistake.
const undoSubtree = `
await_archive && good=$moment && zabkeeper set /app oops && await_archive &&
fails_with --at restore --path /app &&
restore --path /app --at $good &&
zabkeeper get /app | grep workers
`

// writeInBackground starts a client that notes which of its writes were acknowledged.
const writeInBackground = `
zabkeeper create /load
(i=0; until test -e finished; do zabkeeper create /load/$((++i)) && echo $i >>acknowledged; sleep 0.2; done; true) >/dev/null 2>&1 &
writer=$!
`

// giveSidecarALogin lets the sidecar move clients that have logged in.
const giveSidecarALogin = `
echo 'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="app" password="pw"; };' >/etc/zabkeeper/app.conf &&
sed -i 's,--keep-connections,& --jaas /etc/zabkeeper/app.conf,' packaging/sidecar/zabkeeper-sidecar.service
`

// watchBehindSidecar starts a client without a certificate, and waits until it is connected.
const watchBehindSidecar = `
env -u ZABKEEPER_CA -u ZABKEEPER_CERT zabkeeper watch --initial /app --server 127.0.0.1:2181 >watched 2>&1 &
watcher=$!
until grep workers watched; do sleep 0.1; done
`

// sidecarHasHiddenRestarts fails unless the sidecar has moved that client without a disconnect. It ends both.
const sidecarHasHiddenRestarts = `
curl -s 127.0.0.1:8180/metrics >metrics && grep 'moves_total [1-9]' metrics && ! grep -E '(disconnects|not_kept)_total\S* [1-9]' metrics &&
kill $watcher && systemctl stop zabkeeper-sidecar
`

const stopWriting = `: >finished; wait $writer; test -s acknowledged`

const nothingIsLost = `zabkeeper cli sync /load && zabkeeper ls /load >stored && ! grep -vxFf stored acknowledged && wc -l acknowledged`

// keepsEditsOnServers edits the last server's settings. No server may get new files until the
// printed command has fetched that edit.
const keepsEditsOnServers = `
ssh root@10.0.0.3 "echo '# theirs' >>/etc/zabkeeper/server.toml" && echo '# ours' >>cluster.toml &&
fails_with fetched/10.0.0.3 sh set-up.sh 1 10.0.0.1 cluster.toml &&
fails_with fetched/10.0.0.3 sh copy.sh &&
ssh root@10.0.0.1 "! grep '# ours' /etc/zabkeeper/server.toml" &&
grep fetched/ said | sh && grep -h '# theirs' fetched/* >>cluster.toml &&
test "$(stat -c %a fetched/*)" = 600 &&
sh copy.sh && rm -r fetched &&
ssh root@10.0.0.1 cat /etc/zabkeeper/server.toml | cmp - cluster.toml
`

// refusesMistakes checks that no server gets files with which it could not start again.
const refusesMistakes = `
sed -i '1i enforce_aut = ["sasl"]' cluster.toml &&
fails_with 'unknown key' sh copy.sh &&
sed -i 1d cluster.toml &&
fails_with 'Name a settings file' sh set-up.sh 1 10.0.0.1 </dev/null &&
ssh root@10.0.0.1 cat /etc/zabkeeper/server.toml | cmp - cluster.toml
`

// refusesUnusableCertificates checks that server 1 keeps its certificate if the new one is of another CA, or truncated.
const refusesUnusableCertificates = `
zabkeeper cert --nodes nodes.txt --dir foreign &&
mv tls/server-1.pem foreign/right.pem && cp foreign/server-1.pem tls &&
fails_with 'not signed by' sh set-up.sh files 1 10.0.0.1 &&
head -c 100 foreign/right.pem >tls/server-1.pem &&
fails_with 'contains no certificate' sh set-up.sh files 1 10.0.0.1 &&
mv foreign/right.pem tls/server-1.pem && rm -r foreign &&
ssh root@10.0.0.1 cat /etc/zabkeeper/server.pem | cmp - tls/server-1.pem
`

// loseAllAfterABackup waits until the backup service has archived a write to the new cluster, and deletes the old data directories.
const loseAllAfterABackup = `
zabkeeper create /load/last && echo last >>acknowledged && await_archive &&
for n in 1 2 3; do ssh root@10.0.0.$n 'rm -r /var/lib/zabkeeper.saved-*'; done
`

// operator follows the manual's procedures on the tutorial's cluster.
type operator struct {
	*reader
	procedures map[string]string
	off        string // the address of the machine that is off, if any
}

func (o *operator) must(commands string) string {
	o.Helper()
	status, output := o.session.enter(commands, false)
	printed := readOutput(o.session, output)
	if status != 0 || o.Failed() {
		o.Fatalf("%s\nexit status %d:\n%s", commands, status, printed)
	}
	return printed
}

// perform follows a procedure, which must succeed, and leave all servers closed to strangers.
func (o *operator) perform(name string) {
	o.Helper()
	o.page = "procedure " + name
	o.Log(o.page)
	all := blocks(withLogins.Replace(o.procedures[name]))
	for i := range all {
		if o.read(all[i : i+1]); o.Failed() { // the later procedures would wait in vain
			o.FailNow()
		}
	}
	o.checkStrangers()
}

// paste enters all visible commands of a procedure, whether or not they fail, and returns their output.
func (o *operator) paste(name string) string {
	o.Helper()
	var script strings.Builder
	for _, b := range blocks(withLogins.Replace(o.procedures[name])) {
		if !b.isShell() || b.comment {
			continue
		}
		for _, c := range b.commands() {
			script.WriteString(c.text + "\n")
		}
	}
	return o.must(script.String() + "true")
}

// checkStrangers tries every server that runs, whether it is in the table or has joined.
func (o *operator) checkStrangers() {
	o.Helper()
	checked := 0
	for host, server := range o.servers {
		if host != o.off && strings.TrimSpace(server.run("systemctl is-active zabkeeper || true")) == "active" {
			o.must("refuses_strangers " + host)
			checked++
		}
	}
	require.GreaterOrEqual(o, checked, 2)
}

// without calls do while a machine is off.
func (o *operator) without(host string, do func()) {
	o.Helper()
	o.must("ssh -O exit root@" + host + " || true") // the shared connection would outlive the machine
	server := o.servers[host]
	server.shutDown()
	o.off = host
	defer func() {
		o.off = ""
		server.boot()
		server.run(awaitBoot)
	}()
	do()
}

// replaceBesideDeadObserver replaces a machine although copy.sh cannot reach another one.
func (o *operator) replaceBesideDeadObserver() {
	o.without("10.0.0.14", func() {
		o.must("echo '4 10.0.0.14 7101 7201 2181 role=observer' >>nodes.txt")
		o.perform("replace a machine")
		o.must("sed -i '/^4 /d' nodes.txt")
	})
}

// changeSecretsWithoutServer2 checks that the server after it gets its files, and that the CA stays.
func (o *operator) changeSecretsWithoutServer2() {
	const missed = "did not get the files: 10.0.0.2\n"
	o.without("10.0.0.2", func() {
		require.Contains(o, o.paste("secrets"), missed)
		o.must("ssh root@10.0.0.3 cat /etc/zabkeeper/server.pem | cmp - tls/server-3.pem")
		o.checkStrangers()

		keys := o.must("sha256sum *tls*/*")
		require.Contains(o, o.paste("leaked key"), missed)
		require.Equal(o, keys, o.must("sha256sum *tls*/*"))
		o.checkStrangers()

		require.Contains(o, o.must("! sh passwords.sh third-secret third-pw"), missed)
		o.must("until zabkeeper get /app --server 10.0.0.3:2181 --auth sasl:bob:third-pw; do sleep 0.2; done")
		o.perform("revoke tokens")
	})
	o.must("sh copy.sh")
	o.checkStrangers()
}

// recoverWithoutServer2 first forgets to delete the lost machine's row, so that the restore fails.
func (o *operator) recoverWithoutServer2() {
	o.without("10.0.0.2", func() {
		const saved = "ssh root@10.0.0.1 'find /var/lib/zabkeeper.saved-* -type f | sort | xargs sha256sum'"
		printed := o.paste("new cluster")
		require.Contains(o, printed, "did not start: 10.0.0.2.")
		require.Contains(o, printed, "Nothing was opened")
		o.must("! sh copy.sh && ssh root@10.0.0.3 systemctl restart zabkeeper")
		o.must("is_closed 10.0.0.1 && is_closed 10.0.0.3")
		before := o.must(saved)

		o.must("sed -i '/^2 /d' nodes.txt")
		o.perform("new cluster")
		require.Equal(o, before, o.must(saved))
		o.must(nothingIsLost)
	})
}

// TestSecuredCluster sets up the cluster of the tutorial, and adds required logins, access rules and
// a continuous backup. While a client writes, it follows the manual's procedures there, and upgrades
// the packages. The restores at the end lose no write either, whether from a data directory or from
// the backups. Without -short, it does each step twice, and switches machines off.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	needMachines(t)
	full := !testing.Short()
	tutorial, procedures := readFile(t, "../../"+firstCluster), proceduresOfManual(t)
	o := &operator{
		reader:     readerOf(t, "", "procedures", tutorial+strings.Join(slices.Collect(maps.Values(procedures)), "")),
		procedures: procedures,
	}
	o.read(section(t, tutorial, "Install it"))
	o.read(section(t, tutorial, "The first backup"))
	o.read(blocks(procedures["scripts"]))
	o.must(shellFunctions)
	o.must(requireLogins)
	o.must(backUpContinuously)
	o.repeats = full
	o.perform("backup login")
	o.must("use_log_disk 10.0.0.1") // for the recoveries
	o.must("use_log_disk 10.0.0.3") // for the move
	o.must(writeInBackground)
	o.must(keepsEditsOnServers)
	o.must(refusesMistakes)
	o.must(refusesUnusableCertificates)
	o.must("mount_data_disk 10.0.0.4") // for the move
	o.must("ssh root@10.0.0.4 'useradd --system --user-group zabkeeper && chown zabkeeper: /var/lib/zabkeeper'")

	o.must(giveSidecarALogin)
	o.perform("sidecar")
	o.must(watchBehindSidecar)
	o.page = firstCluster
	o.read(section(t, tutorial, "The first upgrade"))
	o.must(sidecarHasHiddenRestarts)
	o.checkStrangers()

	procedures["replace a machine"] = wayBack.Replace(procedures["replace a machine"])
	for _, name := range routineProcedures {
		if full && name == "replace a machine" {
			o.replaceBesideDeadObserver()
		} else {
			o.perform(name)
		}
		if commands, found := afterProcedure[name]; found {
			o.must(commands)
		}
	}
	if full {
		o.changeSecretsWithoutServer2()
	}
	o.must(undoSubtree)
	o.must(stopWriting)
	o.must(nothingIsLost)

	if full {
		o.without("10.0.0.2", func() { o.perform("any moment") })
	} else {
		o.perform("any moment")
	}
	o.must(nothingIsLost)
	o.perform("new cluster")
	o.must(nothingIsLost)
	o.must(loseAllAfterABackup)
	procedures["new cluster"] = strings.Replace(procedures["new cluster"], "restore $from", "restore /backups", 1)
	if full {
		o.recoverWithoutServer2()
	} else {
		o.perform("new cluster")
		o.must(nothingIsLost)
	}
}
