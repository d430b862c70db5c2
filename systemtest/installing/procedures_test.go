package installing

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// releasedProcedures is the page on which releases up to 0.6.0 have all procedures.
const releasedProcedures = "docs/operate/procedures.md"

// procedure matches a part of a page that continues on the cluster of firstCluster. Its groups are the name and the text.
var procedure = regexp.MustCompile(`(?s)<!-- procedure: ([a-z ]+) -->(.*?)<!-- end of procedure -->`)

// withoutProcedures returns the rest of a page, with its lines in their places.
func withoutProcedures(page string) string {
	return procedure.ReplaceAllStringFunc(page, func(text string) string { return strings.Repeat("\n", strings.Count(text, "\n")) })
}

// proceduresOfManual returns the text of each procedure by its name.
func proceduresOfManual(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for _, page := range pagesOfManual(t) {
		for _, match := range procedure.FindAllStringSubmatch(readFile(t, page), -1) {
			require.NotContains(t, texts, match[1], "two procedures have this name")
			texts[match[1]] = match[2]
		}
	}
	return texts
}

// routineProcedures are followed in this order while a client writes. The restores come after them.
var routineProcedures = []string{"scripts", "add a row", "remove a row", "join", "replace a joined disk", "move",
	"replace a machine", "weights", "secrets", "leaked key", "passwords", "revoke tokens"}

// afterProcedure has commands that the manual shows only without TLS. The last ones also restore the tutorial's three members.
var afterProcedure = map[string]string{
	"join":                  `zabkeeper node add --observer 10.0.0.15:2181 | grep '3 voters, 1 observer'`,
	"replace a joined disk": `zabkeeper node remove 4 | grep '3 voters, 0 observers' && ssh root@10.0.0.15 systemctl disable --now zabkeeper`,
}

// wayBack exchanges the two hosts of server 3. Both its move and its replacement start from the tutorial's host, so the test uses the
// second to undo the first.
var wayBack = strings.NewReplacer("10.0.0.3", "10.0.0.4", "10.0.0.4", "10.0.0.3")

func TestEveryProcedureIsFollowed(t *testing.T) {
	followed := append([]string{"applications", "sidecar", "any moment", "new cluster"}, routineProcedures...)
	followed = append(followed, "rented machines") // by TestTableFromZeroBehindNAT in systemtest/launcher
	for _, trouble := range troubleshootingCases {
		if trouble.procedure != "" {
			followed = append(followed, trouble.procedure)
		}
	}
	require.ElementsMatch(t, followed, slices.Collect(maps.Keys(proceduresOfManual(t))))
}

// TestApplicationsConnect runs the programs of docs/develop/connect.md against the cluster of the tutorial.
func TestApplicationsConnect(t *testing.T) {
	t.Parallel()
	needMachines(t)
	tutorial := readFile(t, "../../"+firstCluster)
	r := readerOf(t, "", "applications", tutorial)
	r.read(section(t, tutorial, "Install it"))
	r.read(blocks(proceduresOfManual(t)["applications"]))
}

// undoSubtree brings back one znode from the newest backup.
const undoSubtree = `
zabkeeper set /app oops &&
ssh root@10.0.0.1 zabkeeper backup restore --path /app /backups &&
zabkeeper get /app | grep workers
`

// writeInBackground starts a client that notes which of its writes were acknowledged.
const writeInBackground = `
zabkeeper create /load
(i=0; until test -e finished; do zabkeeper create /load/$((++i)) && echo $i >>acknowledged; sleep 0.2; done; true) >/dev/null 2>&1 &
writer=$!
`

// refusesUntrustedClients fails if a client without a certificate can read, or one with an ordinary certificate can manage the cluster.
const refusesUntrustedClients = `
! env -u ZABKEEPER_CA -u ZABKEEPER_CERT zabkeeper get /app --timeout 1s &&
! env -u ZABKEEPER_CERT zabkeeper get /app --timeout 1s &&
! zabkeeper node invite --cert tls/client.pem &&
zabkeeper get /app --cert tls/client.pem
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

// loseAllAfterABackup waits until the backup service has archived a write to the new cluster, and deletes the old data directories.
const loseAllAfterABackup = `
zabkeeper create /load/last && echo last >>acknowledged &&
until moment=$(now); sleep 1.5; archived "$moment"; do :; done &&
for n in 1 2 3; do ssh root@10.0.0.$n 'rm -r /var/lib/zabkeeper.old-*'; done
`

// TestSecuredCluster sets up the cluster of the tutorial. While a client writes, it follows the manual's procedures there, and upgrades
// the packages. The restores at the end lose no write either, whether from a data directory or from the backups.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	needMachines(t)
	tutorial, procedures := readFile(t, "../../"+firstCluster), proceduresOfManual(t)
	r := readerOf(t, "", "procedures", tutorial+strings.Join(slices.Collect(maps.Values(procedures)), ""))
	r.start()
	must := func(commands string) {
		t.Helper()
		status, output := r.session.enter(commands, false)
		if status != 0 || t.Failed() {
			t.Fatalf("%s\nexit status %d:\n%s", commands, status, readOutput(r.session, output))
		}
	}
	r.read(section(t, tutorial, "Install it"))
	r.read(section(t, tutorial, "The first backup"))
	must(refusesUntrustedClients)
	must(writeInBackground)
	follow := func(name string) {
		t.Helper()
		r.page = "procedure " + name
		all := blocks(procedures[name])
		for i := range all {
			if r.read(all[i : i+1]); t.Failed() { // the later procedures would wait in vain
				t.FailNow()
			}
		}
	}
	follow("sidecar")
	must(watchBehindSidecar)
	r.page = firstCluster
	r.read(section(t, tutorial, "The first upgrade"))
	must(sidecarHasHiddenRestarts)
	procedures["replace a machine"] = wayBack.Replace(procedures["replace a machine"])
	for _, name := range routineProcedures {
		follow(name)
		if commands, found := afterProcedure[name]; found {
			must(commands)
		}
	}
	must(undoSubtree)
	must(stopWriting)
	must(nothingIsLost)
	follow("any moment")
	must(nothingIsLost)
	follow("new cluster")
	must(nothingIsLost)
	must("ssh root@10.0.0.1 test ! -e /var/lib/zabkeeper.saved") // the next recovery would restore it
	must(loseAllAfterABackup)
	procedures["new cluster"] = strings.Replace(procedures["new cluster"], "restore /var/lib/zabkeeper.saved", "restore /backups", 1)
	follow("new cluster")
	must(nothingIsLost)
	must(refusesUntrustedClients)
}
