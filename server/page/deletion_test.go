package page

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestDeletion uses a real server, because the largest deletion must fit its limits for one transaction.
func TestDeletion(t *testing.T) {
	address := embedded.Start(t)
	p := New(Options{Admit: browser(func() (net.Conn, error) { return net.Dial("tcp", address) }).admit, Write: true})
	t.Cleanup(p.Close)
	p.actionTimeout = time.Minute // for thousands of znodes, with the race detector, on a busy machine
	c := processes.Connect(t, client.Options{Servers: []string{address}})
	must := func(_ any, err error) {
		t.Helper()
		require.NoError(t, err)
	}
	remove := func(path string, concurrently func(), status int, want string) {
		t.Helper()
		var plan deletion
		w := p.ask(t, "GET", "/api/deletion?path="+path, "", "")
		if w.Code == http.StatusOK {
			must(nil, json.Unmarshal(w.Body.Bytes(), &plan))
			concurrently()
			w = p.ask(t, "DELETE", "/api/subtree?path="+path+"&digest="+plan.Digest, "", "")
		}
		if w.Code != status || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: status %d, want %d with %q: %.200s", path, w.Code, status, want, w.Body)
		}
		if _, found, err := c.Exists(t.Context(), path); err != nil || found == (status == http.StatusOK) {
			t.Errorf("%s after status %d: found is %v, %v", path, w.Code, found, err)
		}
	}
	nothing := func() {}

	must(c.Create(t.Context(), "/large", nil, client.CreateOptions{}))
	name := func(i int) string { return fmt.Sprintf("/large/%090d", i) }
	for batch := range deletionMax / 500 {
		var ops client.Ops
		for i := range 500 {
			ops.Create(name(batch*500+i), nil, client.CreateOptions{})
		}
		must(c.Multi(t.Context(), &ops))
	}
	remove("/large", nothing, http.StatusRequestEntityTooLarge, "deleteall")
	must(nil, c.Delete(t.Context(), name(0), client.AnyVersion))
	remove("/large", func() { must(c.Set(t.Context(), name(1), []byte("new"), client.AnyVersion)) }, http.StatusConflict, "has changed")
	remove("/large", nothing, http.StatusOK, "null")

	for path, perms := range map[string]client.Perms{"/kept/a": client.PermRead | client.PermCreate, "/hidden/a": client.PermCreate} {
		acl := []client.ACL{{Perms: perms, ID: client.ID{Scheme: "world", ID: "anyone"}}}
		must(c.Create(t.Context(), strings.TrimSuffix(path, "/a"), nil, client.CreateOptions{}))
		must(c.Create(t.Context(), path, nil, client.CreateOptions{ACL: acl}))
		must(c.Create(t.Context(), path+"/child", nil, client.CreateOptions{}))
	}
	remove("/kept", nothing, http.StatusForbidden, "")
	remove("/hidden", nothing, http.StatusForbidden, "")
	remove("/zookeeper", nothing, http.StatusBadRequest, "")
}
