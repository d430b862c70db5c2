package accesscontrol_test

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	markedPassword = "Tr0ub4dor-and-3"
	markedLogin    = "app:" + markedPassword
	// lastPath is written after all passwords. Where it is found, a password would be found too.
	lastPath = "/L4st-wr1te"
)

// TestNoPasswordIsKept sends a password by every way that a server accepts one, and looks for it in all that the server writes or says.
func TestNoPasswordIsKept(t *testing.T) {
	t.Parallel()
	written := t.TempDir()
	ports := processes.FreePorts(t, 2)
	a := &team{T: t, admin: fmt.Sprint("127.0.0.1:", ports[0]), metrics: fmt.Sprint("127.0.0.1:", ports[1])}
	a.server = processes.NewWith(t, 1, fmt.Sprintf(`super_digest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
sasl.users.app = %q
four_letter_words = ["*"]
extended_types = true
max_client_connections = 0
audit_log = %q
http_address = %q
log.level = "trace"
[admin]
address = %q
write = true
snapshot = true
`, markedPassword, filepath.Join(written, "audit.log"), a.metrics, a.admin)).Servers[0]
	processes.Must(t, processes.Binary, "node", "format", "--server", a.server.Client, "--auth", "digest:"+superLogin, "3")
	archive := filepath.Join(written, "archive")
	backup := exec.Command(processes.Binary, "backup", "create", "--continuous", archive, a.server.Client, "--auth", "digest:"+superLogin)
	running, err := process.Start(backup, filepath.Join(written, "backup.log"))
	require.NoError(t, err)
	defer running.Kill()
	processes.Eventually(t, "the archive has begun", func() bool { return len(filesWith(t, "up to", written)) > 0 })

	a.logInWithThePassword()
	a.sendThePasswordInACLs()
	a.sendThePasswordOverHTTP()

	for _, place := range []string{a.server.Data, filepath.Join(written, "audit.log")} {
		processes.Eventually(t, place+" has the last write", func() bool { return len(filesWith(t, lastPath, place)) > 0 })
	}
	var archived []byte // decoded, because the archive's log is compressed
	processes.Eventually(t, "the archive has the last write", func() bool {
		folders, _ := filepath.Glob(filepath.Join(archive, "2*"))
		require.Len(t, folders, 1)
		archived, _ = exec.Command(processes.Binary, "history", "-o", "json", "--values", folders[0]).Output()
		return bytes.Contains(archived, []byte(lastPath))
	})
	assert.NotContains(t, string(archived), markedPassword)
	for _, question := range questions() {
		assert.NotContains(t, a.server.Word(question), markedPassword, question)
	}
	for _, route := range a.routes() {
		if route[0] == http.MethodGet {
			assert.NotContains(t, a.request(route[0], route[1]+"?streaming=true&path=/set", "digest "+superLogin), markedPassword, route[1])
		}
	}
	assert.Empty(t, filesWith(t, markedPassword, a.server.Data, a.server.Log, written))
}

func (a *team) logInWithThePassword() {
	servers := []string{a.server.Client}
	processes.Connect(a.T, client.Options{Servers: servers, SASL: &client.SASL{User: "app", Password: markedPassword}})
	_, err := client.Dial(a.Context(), client.Options{Servers: servers, SASL: &client.SASL{User: "app", Password: markedPassword + "?"}})
	require.Error(a, err)

	for _, login := range [][2]string{{"digest", markedPassword}, {"misspelled", markedLogin}} {
		c := a.dial(markedLogin)
		c.ask(wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(login[0]), Auth: []byte(login[1])}).Append(nil))
		c.Close()
	}
}

// sendThePasswordInACLs sends each write that has an ACL, alone and in a multi. It then repeats them, which makes the creates fail.
func (a *team) sendThePasswordInACLs() {
	acl := wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "auth", ID: markedLogin}}).Append(nil)
	c := a.dial(markedLogin)
	defer func() { c.Close() }()
	accepted := map[wire.OpCode]bool{}
	ask := func(op wire.OpCode, body []byte) {
		code, _ := c.ask(op, body)
		accepted[op] = accepted[op] || code == wire.OK
		if code == wire.ErrConnectionLoss {
			c.Close()
			c = a.dial(markedLogin)
		}
	}
	ask(wire.OpCreate, slices.Concat(text("/set"), text(""), acl, number(0)))
	creates := map[wire.OpCode][]byte{ // with what follows the ACL
		wire.OpCreate:            number(0),
		wire.OpCreate2:           number(0),
		wire.OpCreateContainer:   number(int32(wire.FlagContainer)),
		wire.OpCreateTTL:         slices.Concat(number(5), long(600_000)),
		wire.OpCreateParents:     slices.Concat(number(0), long(0)),
		wire.OpCreateIfNotExists: number(0),
	}
	for range 2 {
		ask(wire.OpSetACL, slices.Concat(text("/set"), acl, number(-1)))
		ask(wire.OpSetACL, slices.Concat(text("/missing"), acl, number(-1)))
		for op, rest := range creates {
			ask(op, slices.Concat(text("/"+op.String()), text("data"), acl, rest))
			step := slices.Concat(wire.AppendMultiOp(nil, op), text("/multi-"+op.String()), text("data"), acl, rest)
			ask(wire.OpMulti, wire.AppendMultiEnd(step))
		}
	}
	for op, wasAccepted := range accepted {
		require.True(a, wasAccepted, op)
	}
	code, stored := c.ask(wire.OpGetACL, text("/multi-create"))
	require.Equal(a, wire.OK, code)
	require.Contains(a, string(stored), "app:", "the entry stands for the login")
}

func (a *team) sendThePasswordOverHTTP() {
	put := func(route, body string) {
		r, err := http.NewRequestWithContext(a.Context(), http.MethodPut, "http://"+a.admin+route, strings.NewReader(body))
		require.NoError(a, err)
		r.Header.Set("Authorization", "digest "+markedLogin)
		answer, err := http.DefaultClient.Do(r)
		require.NoError(a, err)
		defer answer.Body.Close()
		said, _ := io.ReadAll(answer.Body)
		require.Less(a, answer.StatusCode, http.StatusMultipleChoices, "%s", said)
	}
	assert.NotContains(a, a.request(http.MethodGet, a.admin+"/commands/snapshot", "digest "+markedLogin), markedPassword)
	put("/api/acl?path=/set&version=-1", `["auth:`+markedLogin+`:cdrwa"]`)
	put("/api/node?create&path="+lastPath, "")
}

// filesWith returns the files in these places that contain a text.
func filesWith(t *testing.T, text string, places ...string) (found []string) {
	for _, place := range places {
		err := filepath.WalkDir(place, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return nil // the programs replace some files while they run
			}
			if content, _ := os.ReadFile(name); bytes.Contains(content, []byte(text)) {
				found = append(found, name)
			}
			return nil
		})
		require.NoError(t, err)
	}
	return found
}
