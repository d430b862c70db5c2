package installing

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var withArchive = flag.Bool("archive", false, "TestSecuredCluster also restores from continuous backups, which takes most of a minute")

// procedures is the page that continues on the cluster of firstCluster.
const procedures = "docs/operate/procedures.md"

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

const stopWriting = `: >finished; wait $writer; test -s acknowledged`

const nothingIsLost = `zabkeeper cli sync /load && zabkeeper ls /load >stored && ! grep -vxFf stored acknowledged && wc -l acknowledged`

// loseAllAfterABackup waits until the backup service has archived a write to the new cluster, and deletes the old data directories.
const loseAllAfterABackup = `
zabkeeper create /load/last && echo last >>acknowledged &&
until moment=$(now); sleep 1.5; archived "$moment"; do :; done &&
for n in 1 2 3; do ssh root@10.0.0.$n rm -r /var/lib/zabkeeper.old; done
`

// TestSecuredCluster sets up the cluster of the tutorial. While a client writes, it follows the page of procedures there, and upgrades
// the packages. The restores at the end of that page lose no write either, whether from a data directory or from the backups.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	needMachines(t)
	read := func(page string) string {
		text, err := os.ReadFile(filepath.Join("../..", page))
		require.NoError(t, err)
		return string(text)
	}
	tutorial, page := read(firstCluster), read(procedures)
	r := readerOf(t, "", procedures, tutorial+page)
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
	r.read(section(t, tutorial, "The first upgrade"))
	follow := func(all []block) {
		t.Helper()
		for i := range all {
			if r.read(all[i : i+1]); t.Failed() { // the later procedures would wait in vain
				t.FailNow()
			}
		}
	}
	all, back, disaster := blocks(page), section(t, page, "Go back to any moment"), section(t, page, "Start a new cluster")
	follow(all[:len(all)-len(back)-len(disaster)])
	must(stopWriting)
	must(nothingIsLost)
	if *withArchive {
		follow(back)
		must(nothingIsLost)
	}
	follow(disaster)
	must(nothingIsLost)
	if *withArchive {
		must(loseAllAfterABackup)
		follow(section(t, strings.Replace(page, "restore /var/lib/zabkeeper.old", "restore /backups", 1), "Start a new cluster"))
		must(nothingIsLost)
	}
	must(refusesUntrustedClients)
}
