package subtrees

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/server/page"
)

// browser connects the page to the address of a link.
type browser string

func (browser) Address() string              { return "127.0.0.1" }
func (browser) Certificate() string          { return "" }
func (b browser) Connect() (net.Conn, error) { return net.Dial("tcp", string(b)) }

// ask sends a request to a route of the page, decodes the answer, and returns its status.
func (t *trial) ask(route, body string, answer any) int {
	t.Helper()
	p := page.New(page.Options{
		Admit: func(*http.Request) (page.Browser, error) { return browser(t.address), nil },
		Write: true,
	})
	defer p.Close()
	method, target, _ := strings.Cut(route, " ")
	var w *httptest.ResponseRecorder
	// The page gives an action a few seconds, which a restart can outlast. The user then tries again.
	for attempt := 0; attempt == 0 || w.Code == http.StatusServiceUnavailable && attempt < 10; attempt++ {
		r := httptest.NewRequestWithContext(t.Context(), method, "/api/"+target, strings.NewReader(body))
		if !t.anonymous {
			r.Header.Set("Authorization", strings.Replace(ownerLogin, ":", " ", 1))
		}
		w = httptest.NewRecorder()
		t.while(func() { p.ServeHTTP(w, r) })
		t.Logf("%s: status %d: %.300s", route, w.Code, w.Body)
	}
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), answer))
	return w.Code
}

func exportOnPage(t *trial) {
	var answer struct {
		Nodes   []subtree.Node
		Denied  []string
		Digests string
	}
	require.Equal(t, http.StatusOK, t.ask("GET subtree?path="+t.root+"/app", "", &answer))
	assert.Equal(t, t.exportable(), pictureOf(answer.Nodes))
	if t.anonymous {
		assert.Equal(t, []string{"/data/secret"}, answer.Denied)
		assert.Regexp(t, hiddenPublic, answer.Digests)
	}
}

func searchOnPage(t *trial) {
	var answer struct {
		Matches    []struct{ Name string }
		Stopped    bool
		Unreadable string
	}
	for attempt := 0; attempt == 0 || answer.Stopped && attempt < 10; attempt++ { // it has a time limit
		require.Equal(t, http.StatusOK, t.ask("GET search?name=ke&path="+t.root+"/app", "", &answer))
	}
	var names []string
	for _, match := range answer.Matches {
		names = append(names, match.Name)
	}
	want := []string{"zookeeper", "data/token", "data/secret/key"}
	if t.anonymous {
		want = want[:2]
		assert.Equal(t, fmt.Sprintf("1 node (%s/app/data/secret)", t.root), answer.Unreadable)
	}
	assert.ElementsMatch(t, want, names)
}

func importOnPage(t *trial) {
	export := t.exportAsOwner()
	before := t.prepareOpenCopy()
	route := "PUT subtree?path=" + t.root + "/copy"
	var answer struct {
		Digest, Error string
		Warnings      []string
	}
	require.Equal(t, http.StatusConflict, t.ask(route, export, &answer))
	assert.Contains(t, answer.Error, "/copy/data/secret")
	require.Equal(t, before, t.look("/copy"))

	require.NoError(t, t.owner.Delete(t.Context(), t.root+"/copy/data/secret", client.AnyVersion))
	require.Equal(t, http.StatusOK, t.ask(route, export, &answer))
	assert.Regexp(t, `the ACL of 1 node \(\S+/data/public\) differs`, strings.Join(answer.Warnings, "\n"))
	status := t.ask(route+"&apply="+answer.Digest, export, new(any))
	assert.Equal(t, http.StatusOK, status)
	assert.Equal(t, t.before.exported().without("/data/public"), t.look("/copy").exported().without("/data/public"))
	t.wantQueueInOrder("/copy/data/queue")
}

func deleteOnPage(t *trial) {
	var plan struct {
		Digest     string
		Ephemerals int
	}
	require.Equal(t, http.StatusOK, t.ask("GET deletion?path="+t.root+"/app/locks", "", &plan))
	assert.Positive(t, plan.Ephemerals)
	status := t.ask("GET deletion?path="+t.root+"/app/data", "", &plan)
	if status == http.StatusOK {
		status = t.ask("DELETE subtree?path="+t.root+"/app/data&digest="+plan.Digest, "", new(any))
	}
	if t.anonymous {
		assert.Equal(t, http.StatusForbidden, status)
		t.wantUnchanged()
		return
	}
	assert.Equal(t, http.StatusOK, status)
	assert.Equal(t, t.before.without("/data"), t.look("/app"))
}

func editOnPage(t *trial) {
	path := t.root + "/app/data/empty"
	seen := func() string {
		var answer struct{ Stat struct{ Czxid string } }
		require.Equal(t, http.StatusOK, t.ask("GET node?path="+path, "", &answer))
		return "?version=0&path=" + path + "&czxid=" + answer.Stat.Czxid
	}
	old := seen()
	_, err := t.owner.Multi(t.Context(), new(client.Ops).Delete(path, 0).Create(path, []byte("theirs"), client.CreateOptions{}))
	require.NoError(t, err)
	theirs := t.look("/app/data/empty")
	assert.Equal(t, http.StatusConflict, t.ask("PUT node"+old, "mine", new(any)))
	assert.Equal(t, http.StatusConflict, t.ask("PUT acl"+old, `["world:anyone:r"]`, new(any)))
	assert.Equal(t, http.StatusConflict, t.ask("DELETE node"+old, "", new(any)))
	assert.Equal(t, theirs, t.look("/app/data/empty"))
	assert.Equal(t, http.StatusOK, t.ask("PUT node"+seen(), "mine", new(any)))
	assert.Equal(t, "mine", string(t.look("/app/data/empty")[""].Data))
}
