package page

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/wire"
)

const anna = "digest anna:secret"

func newWritableFixture(t *testing.T) fixture {
	f := newFixture(t)
	f.page.opt.Write = true
	require.NoError(t, f.c.AddAuth(t.Context(), "digest", []byte("anna:secret")))
	return f
}

// want sends a request such as "GET node?path=/", checks the response, and returns its body.
func (f fixture) want(login, request, body string, status int, text string) []byte {
	f.Helper()
	method, route, _ := strings.Cut(request, " ")
	w := f.page.ask(f.T, method, "/api/"+route, login, body)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		f.Errorf("%s: status %d, want %d with %q: %.300s", request, w.Code, status, text, w.Body)
	}
	return w.Body.Bytes()
}

func TestACLOfANewChild(t *testing.T) {
	f := newWritableFixture(t)
	f.create("/app", client.CreateOptions{ACL: client.CreatorACL()})
	f.want(anna, "GET default-acl?path=/", "", 200, "world:anyone:cdrwa")
	f.want(anna, "GET default-acl?path=/app", "", 200, "digest:anna:")
	f.want(anna, "PUT node?create&path=/app/db", "secret", 200, "")
	f.want("", "GET node?path=/app/db", "", 403, "")
	f.want(anna, "PUT node?create&path=/app/public&acl=world:anyone:r&acl=auth::cdrwa", "", 200, "")
	f.want("", "GET node?path=/app/public", "", 200, `["world:anyone:r","digest:anna:x:cdrwa"]`)

	f.want(anna, "PUT node?create&path=/inbox&acl=world:anyone:cr&acl=auth::cdrwa", "", 200, "")
	f.want("", "GET default-acl?path=/inbox", "", 409, "hide its digests")
	f.want("", "PUT node?create&path=/inbox/a", "", 409, "choose an ACL")
	f.want("", "PUT node?create&path=/inbox/a&acl=world:anyone:r", "", 200, "")
}

func TestDigestsNeedAHash(t *testing.T) {
	f := newWritableFixture(t)
	f.create("/app", client.CreateOptions{})
	for _, id := range []string{
		"anna:tr0ub4dor", "anna:x", "anna:", "anna", "anna:tr0ub4dor:D/InIHSb7yEEbrWz8b9l71RjZJU=",
		"anna:CorrectHorseBatteryStaple123", "anna:" + strings.Repeat("0f", 16), "anna:" + strings.Repeat("0f", 32), // valid base64
	} {
		entry := "digest:" + id + ":r"
		for request, body := range map[string]string{
			"PUT acl?path=/app&version=-1":             fmt.Sprintf(`["auth::cdrwa",%q]`, entry),
			"PUT node?create&path=/app/a&acl=" + entry: "",
			"PUT subtree?path=/new":                    fmt.Sprintf(`{"path":"/"}{"path":"/a","acl":[%q]}`, entry),
		} {
			require.NotContains(t, string(f.want(anna, request, body, 400, "needs the hash")), "tr0ub4dor")
		}
	}
	for _, length := range []int{20, 32, 64} {
		hash := base64.StdEncoding.EncodeToString(make([]byte, length))
		f.want(anna, "PUT acl?path=/app&version=-1", `["auth::cdrwa","digest:bob:`+hash+`:r"]`, 200, "")
	}
}

func TestACLOfAnUnreadableZnode(t *testing.T) {
	f := newWritableFixture(t)
	f.want(anna, "PUT node?create&path=/app&acl=auth::a", "", 200, "")
	f.want(anna, "GET node?path=/app", "", 403, "")
	var seen struct{ Stat stat }
	f.must(nil, json.Unmarshal(f.want(anna, "GET acl?path=/app", "", 200, "digest:anna:"), &seen))
	f.want(anna, "PUT acl?path=/app&version=0&czxid="+seen.Stat.Czxid, `["auth::ra"]`, 200, "")
	f.want(anna, "GET node?path=/app", "", 200, "")
}

func TestPreviewOfAnImport(t *testing.T) {
	f := newWritableFixture(t)
	f.create("/open", client.CreateOptions{})
	f.create("/closed", client.CreateOptions{ACL: []client.ACL{wire.WorldAnyone(client.PermRead)}})
	const protected = `{"path":"/","acl":["auth::cdrwa"]}`
	f.want(anna, "PUT subtree?path=/missing", protected, 200, `"warnings":null`)
	f.want(anna, "PUT subtree?path=/open", protected, 409, "would stay more open")
	f.want(anna, "PUT subtree?path=/missing/too", protected, 404, "create that parent first")
	f.want(anna, "PUT subtree?path=/closed/a", protected, 403, "permission denied")
	f.want(anna, "PUT subtree?path=/missing", `{"path":"/"}{"path":"/a","acl":["ip:192.0.2.7:r"]}`, 200, "not be able to read 1 node (/missing/a)")
	for _, empty := range []string{"", "\n", subtree.FirstLine + subtree.LastLine} {
		f.want(anna, "PUT subtree?path=/open", empty, 400, "empty")
	}
	f.want(anna, "GET stat?path=/missing", "", 404, "")
}

// TestExportAndImportAgree: an export warns exactly if the preview would refuse its file.
func TestExportAndImportAgree(t *testing.T) {
	f := newWritableFixture(t)
	for i, test := range []struct {
		data []byte // of each of two children
		acl  string // of their parent
		fits bool
	}{
		{make([]byte, 500_000), "world:anyone:cdrwa", true}, // the file has 6 MB
		{make([]byte, wire.FrameBytesMax/2-150), "world:anyone:cdrwa", true},
		{make([]byte, wire.FrameBytesMax/2-150), "world:anyone:r", false}, // the parent needs a temporary entry
		{make([]byte, wire.FrameBytesMax/2-250), "world:anyone:r", true},
		{make([]byte, wire.FrameBytesMax/2-50), "world:anyone:cdrwa", false},
	} {
		root := fmt.Sprint("/", i)
		for _, name := range []string{"/a", "/b"} {
			f.must(f.c.Create(t.Context(), root+name, test.data, client.CreateOptions{Parents: true}))
		}
		acl, err := client.ParseACL(test.acl)
		require.NoError(t, err)
		f.must(f.c.SetACL(t.Context(), root, acl, client.AnyVersion))
		var export struct {
			Nodes   []json.RawMessage
			Warning string
		}
		f.get("/api/subtree?path="+root, &export)
		require.Equal(t, test.fits, export.Warning == "", export.Warning)
		file, status := fmt.Sprintf("%s%s%s", export.Nodes[0], export.Nodes[1], export.Nodes[2]), 413
		if test.fits {
			status = 200
		}
		f.want(anna, "PUT subtree?path=/x", file, status, "")
	}
}

func TestAnExportComesBackAndNamesItsGaps(t *testing.T) {
	f := newWritableFixture(t)
	acl, err := client.ParseACL("world:anyone:cdrwa,digest:app:plainpw:r")
	require.NoError(t, err)
	f.create("/app", client.CreateOptions{ACL: acl})
	f.create("/app/locks", client.CreateOptions{Mode: client.ModeContainer})
	f.create("/app/flag", client.CreateOptions{Mode: client.ModeTTL, TTL: time.Hour})
	var export struct {
		First      string `json:"first_line"`
		Last       string `json:"last_line"`
		Nodes      []json.RawMessage
		Containers string
	}
	f.get("/api/subtree?path=/app", &export)
	require.Equal(t, `{"export":"begin","origin":"/app"}`, export.First)
	require.Contains(t, export.Containers, "/app/locks")
	require.Contains(t, string(export.Nodes[1]), `"ttl_ms":3600000`)
	lines := fmt.Sprintf("%s%s%s", export.Nodes[0], export.Nodes[1], export.Nodes[2])
	f.want(anna, "PUT subtree?path=/copy", export.First+lines+export.Last, 200, "a password in place of its hash")
	f.want(anna, "PUT subtree?path=/copy", lines, 400, "needs the hash")
}

func TestPreviewShowsCountersAndRefusesGuesses(t *testing.T) {
	f := newWritableFixture(t)
	f.want(anna, "PUT subtree?path=/q", `{"path":"/","counter":3}`, 200, `"counters":[{"path":"/q","steps":3}]`)
	f.want(anna, "PUT subtree?path=/q", `{"path":"/"} {"path":"/0000020000"}`, 400, "--counter-steps")
	f.want(anna, "PUT subtree?path=/q", `{"path":"/"} {"path":"/","text":"x"}`, 400, "same path")
}

func TestExportCountsEncodedBytes(t *testing.T) {
	f := newFixture(t)
	for i := range 3 { // JSON needs six bytes for each of these
		f.must(f.c.Create(t.Context(), fmt.Sprint("/app/", i), make([]byte, 1_000_000), client.CreateOptions{Parents: true}))
	}
	f.want("", "GET subtree?path=/app", "", 413, "zabkeeper export")
}

func TestExportsWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Options{})
		p.exporting <- struct{}{}
		require.Contains(t, p.ask(t, "GET", "/api/subtree?path=/", "", "").Body.String(), "other exports are running")
	})
}

// deafConn loses what the server sends while 'deaf' is set.
type deafConn struct {
	net.Conn
	deaf *atomic.Bool
}

func (c deafConn) Read(p []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(p); err != nil || !c.deaf.Load() {
			return n, err
		}
	}
}

func TestWhatATimeoutMeans(t *testing.T) {
	for _, test := range []struct {
		name string
		deaf bool
		do   action
		want string
	}{
		{"a slow job", false, func(ctx context.Context, _ *client.Client, _ *http.Request) (any, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}, "for a large subtree, use 'zabkeeper export'"},
		{"a write that only gets as far as a read", true, readNode, "nothing was saved"},
		{"a create", true, createOrSetNode, "outcome is unknown"},
		{"a deletion", true, deleteNode, "outcome is unknown"},
		{"an ACL", true, writeACL, "outcome is unknown"},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := clienttest.New()
			defer server.Close()
			var deaf atomic.Bool
			p := New(Options{Admit: browser(func() (net.Conn, error) {
				nc, err := server.Dial(t.Context(), "", "")
				return deafConn{nc, &deaf}, err
			}).admit})
			require.Equal(t, http.StatusOK, p.ask(t, "GET", "/api/stat?path=/", "", "").Code)
			deaf.Store(test.deaf)
			w := httptest.NewRecorder()
			p.asUserWithCLIHint("export", test.do)(w, httptest.NewRequest(http.MethodPut, "/?path=/a&create&version=0&acl=world:anyone:r", strings.NewReader(`["world:anyone:r"]`)))
			require.Contains(t, w.Body.String(), test.want, test.name)
			deaf.Store(false)
			p.Close()
			time.Sleep(2 * requestTimeout) // of the fake clock, for the session to close
		})
	}
}

func TestWaitersOfASemaphore(t *testing.T) {
	f := newFixture(t)
	for range 2 {
		f.must(recipes.NewSemaphore(f.c, "/pool", 3, recipes.LockOptions{}).Acquire(t.Context()))
	}
	for range 2 {
		f.create("/pool-__lock__/waiter__lock__", queued)
	}
	f.create("/pool/"+strings.Repeat("a", 32), client.CreateOptions{Mode: client.ModeEphemeral}) // kazoo's lease
	f.wantLock("/pool", 3, 2)
	f.wantLock("/pool-__lock__", 3, 2)

	f.create("/odd/-__lock__/a__lock__", queued)
	f.wantLock("/odd/-__lock__", 0, 1)

	f.create("/curator/leases/_c_1-lease-", queued)
	f.create("/curator/locks/_c_2-lock-", queued)
	for _, path := range []string{"/curator", "/curator/leases", "/curator/locks"} {
		f.want("", "GET children?path="+path, "", 200, "The children of /curator/leases are its holders")
	}
}

func TestAWritersOwnReadLockDoesNotWait(t *testing.T) {
	f := newFixture(t)
	f.create("/lock/_c_1-__WRIT__", queued)
	f.create("/lock/_c_2-__READ__", queued)
	f.wantLock("/lock", 1, 0)
	f.create("/lock/_c_3-__WRIT__", queued)
	f.wantLock("/lock", 1, 1)
	f.want("", "GET node?path=/lock/_c_1-__WRIT__0000000000", "", 200, `"participant":true`)
}

func TestHighCountersAreRefusedBeforeTheFirstWrite(t *testing.T) {
	f := newWritableFixture(t)
	f.want(anna, "PUT subtree?path=/q", `{"path":"/","counter":50000}`, 200, `"steps":50000`)
	f.want(anna, "PUT subtree?path=/q&apply=any", `{"path":"/","counter":50001}`, 400, "zabkeeper import")
	f.want(anna, "GET stat?path=/q", "", 404, "")
}

func TestRefusalsOfThePagesOwnConnectionsNameTheirCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Options{Serves: func() bool { return true }, Admit: browser(func() (net.Conn, error) { return nil, net.ErrClosed }).admit})
		defer p.Close()
		require.Contains(t, p.ask(t, "GET", "/api/stat?path=/", "", "").Body.String(), "has not given the page a session")
		for range questionsMax {
			require.True(t, p.beginQuestion())
		}
		for _, route := range []string{"/api/cluster", "/api/top"} {
			require.Contains(t, p.ask(t, "GET", route, "", "").Body.String(), "used up its own connections")
		}
	})
}
