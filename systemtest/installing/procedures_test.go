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
var routineProcedures = []string{"add a row", "remove a row", "join", "replace a joined disk", "move",
	"replace a machine", "weights", "secrets", "leaked key", "passwords", "revoke tokens"}

// afterProcedure has commands that the manual shows only without TLS. Others prepare the machines for later procedures.
var afterProcedure = map[string]string{
	"join":                  `zabkeeper node add --observer 10.0.0.15:2181 | grep '3 voters, 1 observer'`,
	"replace a joined disk": `zabkeeper node remove 4 | grep '3 voters, 0 observers' && ssh root@10.0.0.15 systemctl disable --now zabkeeper`,
	"move":                  `mount_data_disk 10.0.0.3`, // for the recoveries
}

// wayBack exchanges the two hosts of server 3. Both its move and its replacement start from the tutorial's host, so the test uses the
// second to undo the first.
var wayBack = strings.NewReplacer("10.0.0.3", "10.0.0.4", "10.0.0.4", "10.0.0.3")

func TestEveryProcedureIsFollowed(t *testing.T) {
	followed := append([]string{"applications", "scripts", "backup login", "sidecar", "any moment", "new cluster"}, routineProcedures...)
	followed = append(followed, "rented machines") // by TestTableFromZeroBehindNAT in systemtest/launcher
	for _, trouble := range troubleshootingCases {
		if trouble.procedure != "" {
			followed = append(followed, trouble.procedure)
		}
	}
	require.ElementsMatch(t, followed, slices.Collect(maps.Keys(proceduresOfManual(t))))
}

// serviceTrial takes testdata/reader.go through a restart of each server, and through a pause that outlasts its session.
const serviceTrial = `
go build -o reader/reader ./reader
ZABKEEPER_CERT=tls/client.pem ZABKEEPER_AUTH='sasl:app:change me' reader/reader >reader/log 2>&1 & echo $! >reader/pid
await_sessions() { until [ $(grep -c 'reading in session' reader/log) -ge $1 ]; do kill -0 $(cat reader/pid) || { cat reader/log; return 1; }; sleep 0.2; done; }
await_sessions 1
for n in 1 2 3; do until zabkeeper status --may-stop $n; do sleep 1; done; ssh root@10.0.0.$n systemctl restart zabkeeper; done
kill -STOP $(cat reader/pid) && sleep 15 && kill -CONT $(cat reader/pid)
await_sessions 2
kill $(cat reader/pid)
`

// TestApplicationsConnect runs the programs of docs/develop/connect.md against the cluster of the tutorial. Then no read of a
// small service may fail.
func TestApplicationsConnect(t *testing.T) {
	t.Parallel()
	needMachines(t)
	tutorial := readFile(t, "../../"+firstCluster)
	r := readerOf(t, "", "applications", tutorial)
	r.read(section(t, tutorial, "Install it"))
	r.read(blocks(proceduresOfManual(t)["applications"]))
	r.read(blocks("```go title=\"reader/main.go\"\n" + readFile(t, "testdata/reader.go") + "```\n\n```sh" + serviceTrial + "```\n"))
}

// The applications' files are in the same folder as those that set-up.sh installs on the servers.
func TestApplicationsFilesAreNotInstalled(t *testing.T) {
	optional := regexp.MustCompile(`(?m)^optional="(.+)"$`).FindStringSubmatch(readFile(t, "../../"+firstCluster))
	require.NotNil(t, optional)
	applications := proceduresOfManual(t)["applications"]
	for name := range strings.FieldsSeq(optional[1]) {
		require.NotContains(t, applications, `title="`+name+`"`)
	}
}
