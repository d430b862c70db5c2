package page

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// fixture is the page of a real server, and another client of that server.
type fixture struct {
	*testing.T
	page *Page
	c    *client.Client
}

func newFixture(t *testing.T) fixture {
	t.Parallel()
	address := embedded.Start(t)
	p := New(Options{Admit: browser(func() (net.Conn, error) { return net.Dial("tcp", address) }).admit})
	t.Cleanup(p.Close)
	p.actionTimeout = time.Minute // for a busy machine
	return fixture{t, p, processes.Connect(t, client.Options{Servers: []string{address}})}
}

func (f fixture) must(_ any, err error) {
	f.Helper()
	require.NoError(f, err)
}

func (f fixture) create(path string, o client.CreateOptions) {
	f.Helper()
	o.Parents = true
	f.must(f.c.Create(f.Context(), path, nil, o))
}

func (f fixture) get(url string, respond any) {
	f.Helper()
	w := f.page.ask(f.T, "GET", url, "", "")
	if w.Code != http.StatusOK {
		f.Fatalf("%s: status %d: %s", url, w.Code, w.Body)
	}
	f.must(nil, json.Unmarshal(w.Body.Bytes(), respond))
}

func (f fixture) wantLock(path string, holding, waiting int) {
	f.Helper()
	var list listing
	f.get("/api/children?path="+path, &list)
	if l := list.Lock; l == nil || l.Holding != holding || l.Waiting != waiting || len(l.Holders) != holding {
		f.Errorf("%s: the lock is %+v, want %d holding and %d waiting", path, l, holding, waiting)
	}
}

var queued = client.CreateOptions{Mode: client.ModeEphemeralSequential}

// TestLocksOfTheRecipes fails if package recipes names its znodes in a way that the page does not know.
func TestLocksOfTheRecipes(t *testing.T) {
	f := newFixture(t)
	f.must(recipes.NewLock(f.c, "/lock", recipes.LockOptions{}).Acquire(t.Context()))
	f.must(recipes.NewElection(f.c, "/curator", recipes.LockOptions{Curator: true}).Campaign(t.Context()))
	for range 2 {
		f.must(recipes.NewRWLock(f.c, "/readers", recipes.LockOptions{Curator: true}).Read().Acquire(t.Context()))
		f.must(recipes.NewSemaphore(f.c, "/leases", 2, recipes.LockOptions{}).Acquire(t.Context()))
	}
	for path, holding := range map[string]int{"/lock": 1, "/curator": 1, "/readers": 2, "/leases": 2} {
		f.wantLock(path, holding, 0)
		f.create(path+"/0__lock__", queued)
		f.create(path+"/0__rlock__", queued)
		f.wantLock(path, holding, 2)
	}
}

func TestUnknownNamesAloneAreNoLock(t *testing.T) {
	f := newFixture(t)
	f.create("/service/member_", queued)
	f.create("/service/block-", queued)
	var list listing
	f.get("/api/children?path=/service", &list)
	if list.Lock != nil || list.Children[1].Place != 0 {
		t.Errorf("the members of a service are shown as a lock: %+v", list)
	}
	f.create("/service/0__lock__", queued)
	f.wantLock("/service", 1, 2)
}

func TestHolderOnALaterPage(t *testing.T) {
	f := newFixture(t)
	f.create("/lock/z-lock-", queued)
	var waiters client.Ops
	for range pageLength {
		waiters.Create("/lock/a-lock-", nil, queued)
	}
	f.must(f.c.Multi(t.Context(), &waiters))
	f.wantLock("/lock", 1, pageLength)
	var list listing
	f.get("/api/children?path=/lock", &list)
	if holder := list.Lock.Holders[0]; holder.Name != "z-lock-0000000000" || holder.Stat.Owner == "" || list.Children[0].Place != 1 || !list.More {
		t.Errorf("the holder is %+v, and the first child %+v", holder, list.Children[0])
	}
}

func TestEachParticipantIsOneRow(t *testing.T) {
	f := newFixture(t)
	const readers = pageLength + 10
	for i := range readers {
		f.must(recipes.NewRWLock(f.c, "/lock", recipes.LockOptions{Identifier: fmt.Sprint("web", i)}).Read().Acquire(t.Context()))
	}
	f.create("/lock/settings", client.CreateOptions{})
	var first, second, filtered listing
	f.get("/api/children?path=/lock", &first)
	f.get(fmt.Sprint("/api/children?path=/lock&after=x&skip=", pageLength), &second)
	rows := slices.Concat(first.Children, second.Children)
	require.Len(t, rows, readers+1)
	for i, row := range rows[:readers] {
		require.Equal(t, fmt.Sprint("web", i), row.Participant)
	}
	require.Equal(t, 1, first.Lock.Others)
	f.get("/api/children?path=/lock&prefix=web209", &filtered)
	require.Len(t, filtered.Children, 1)
}

func TestKinds(t *testing.T) {
	f := newFixture(t)
	f.create("/a/block-", client.CreateOptions{Mode: client.ModePersistentSequential}) // only its name is like a lock's
	f.must(f.c.Create(t.Context(), "/a/container", nil, client.CreateOptions{Mode: client.ModeContainer}))
	f.must(f.c.Create(t.Context(), "/a/ttl", nil, client.CreateOptions{Mode: client.ModeTTL, TTL: time.Hour}))
	var list listing
	f.get("/api/children?path=/a&kinds", &list)
	var kinds []kind
	for _, child := range list.Children {
		kinds = append(kinds, child.kind)
	}
	if want := []kind{{}, {Container: true}, {TTL: 3_600_000}}; !slices.Equal(kinds, want) || list.Lock != nil {
		t.Errorf("got the kinds %v and the lock %v, want %v and none", kinds, list.Lock, want)
	}
}

func TestSearchOfTheTree(t *testing.T) {
	f := newFixture(t)
	f.create("/app/a/b/Billing", client.CreateOptions{})
	f.create("/app/old-billing/x", client.CreateOptions{})
	f.create("/billing", client.CreateOptions{})
	f.must(f.c.Create(t.Context(), "/app/secret", nil,
		client.CreateOptions{ACL: []client.ACL{{Perms: client.PermCreate, ID: client.ID{Scheme: "world", ID: "anyone"}}}}))
	f.create("/app/secret/billing", client.CreateOptions{})
	var found search
	f.get("/api/search?path=/app&name=bILL", &found)
	var names []string
	for _, match := range found.Matches {
		names = append(names, match.Name)
	}
	if want := []string{"old-billing", "a/b/Billing"}; !slices.Equal(names, want) || found.Stopped {
		t.Errorf("found %v, stopped is %v; want %v", names, found.Stopped, want)
	}

	var many client.Ops
	const last = 2000
	for i := range last + 1 {
		many.Create(fmt.Sprintf("/billing/%04d", i), nil, client.CreateOptions{})
	}
	f.must(f.c.Multi(t.Context(), &many))
	if f.get(fmt.Sprint("/api/search?path=/&name=", last), &found); len(found.Matches) != 1 || found.Stopped {
		t.Errorf("the last child: %+v", found)
	}
	if f.get("/api/search?path=/&name=0", &found); len(found.Matches) != pageLength || !found.Stopped {
		t.Errorf("%d matches, stopped is %v", len(found.Matches), found.Stopped)
	}
}
