package installing

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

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

// securedProcedures are followed by TestSecuredCluster.
var securedProcedures = []string{"new application", "backup login", "sidecar", "revoke tokens", "secrets", "passwords", "add a row",
	"remove a row", "move", "replace a machine", "weights", "leaked key", "any moment", "new cluster"}

func TestEveryProcedureIsFollowed(t *testing.T) {
	followed := append([]string{"applications"}, securedProcedures...)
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
cp -r reader ~/zabkeeper && go -C ~/zabkeeper build -o "$PWD/reader/reader" ./reader
ZABKEEPER_CERT=tls/client.pem ZABKEEPER_AUTH='sasl:app:change me' reader/reader >reader/log 2>&1 & echo $! >reader/pid
await_sessions() { until [ $(grep -c 'reading in session' reader/log) -ge $1 ]; do kill -0 $(cat reader/pid) || { cat reader/log; return 1; }; sleep 0.2; done; }
await_sessions 1
for n in 1 2 3; do until zabkeeper status --may-stop $n; do sleep 1; done; ssh zk$n sudo systemctl restart zabkeeper; done
kill -STOP $(cat reader/pid) && sleep 15 && kill -CONT $(cat reader/pid)
await_sessions 2
kill $(cat reader/pid)
`

const addHostNames = `for n in 1 2 3; do echo "10.0.0.$n zk$n"; done >>/etc/hosts`

// TestApplicationsConnect runs the programs of docs/develop/connect.md against the cluster of the tutorial, with host names in place of
// addresses. Then no read of a small service may fail.
func TestApplicationsConnect(t *testing.T) {
	t.Parallel()
	needMachines(t)
	tutorial := readFile(t, "../../"+firstCluster)
	r := readerOf(t, "", "applications", tutorial)
	r.start()
	r.session.run(addHostNames)
	for _, server := range r.servers {
		server.run(addHostNames)
	}
	withNames := strings.NewReplacer("10.0.0.", "zk")
	r.read(section(t, withNames.Replace(tutorial), "Install it"))
	r.read(blocks(withNames.Replace(proceduresOfManual(t)["applications"])))
	r.read(blocks("```go title=\"reader/main.go\"\n" + readFile(t, "testdata/reader.go") + "```\n\n```sh" + serviceTrial + "```\n"))
}

// The applications' files are in the same folder as those that Ansible installs on the servers.
func TestApplicationsFilesAreNotInstalled(t *testing.T) {
	optional := regexp.MustCompile(`(?m)^zk_optional_files: .*\['(.+)'\]`).FindStringSubmatch(readFile(t, collection+"/playbooks/vars/main.yml"))
	require.NotNil(t, optional)
	applications := proceduresOfManual(t)["applications"]
	for name := range strings.SplitSeq(optional[1], "', '") {
		require.NotContains(t, applications, `title="`+name+`"`)
	}
}
