package certificates

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// carryOut makes the certificates of an order, and returns its plan and the names of the new files.
func carryOut(t *testing.T, o Order) (p Plan, files []string) {
	t.Helper()
	require.NoError(t, o.Validate())
	p, err := o.Plan()
	require.NoError(t, err)
	require.NoError(t, Make(o.Dir, 365*24*time.Hour, p.Requests()))
	for _, need := range p.Needs {
		files = append(files, need.File)
	}
	return p, files
}

func TestWhichCertificatesAnOrderNeeds(t *testing.T) {
	p, files := carryOut(t, Order{Dir: t.TempDir(), Clients: []string{"app"}})
	assert.True(t, p.NewAuthority)
	assert.Equal(t, []string{"server-1.pem", "app.pem"}, files, "a standalone server")

	dir := t.TempDir()
	carryOut(t, Order{Dir: dir, Servers: []Server{{2, "b"}, {3, "c"}}})
	p, files = carryOut(t, Order{Dir: dir})
	assert.False(t, p.NewAuthority)
	assert.Equal(t, []string{"server-2.pem", "server-3.pem"}, files, "only renewals")

	_, files = carryOut(t, Order{Dir: dir, Servers: []Server{{2, "b"}, {3, "moved"}, {4, "d"}}, IfNeeded: true})
	assert.Equal(t, []string{"server-3.pem", "server-4.pem"}, files)

	require.ErrorContains(t, Order{Dir: dir, NamesFrom: dir}.Validate(), "has the same CA")
	replaced := t.TempDir()
	carryOut(t, Order{Dir: replaced, NamesFrom: dir})
	assert.Equal(t, Issued(dir), Issued(replaced))
}

func TestAnOrderSkipsFilesWithoutAKey(t *testing.T) {
	dir := t.TempDir()
	carryOut(t, Order{Dir: dir, Servers: []Server{{1, "a"}}})
	authority, err := os.ReadFile(filepath.Join(dir, AuthorityFile))
	require.NoError(t, err)
	server, copied := filepath.Join(dir, "server-2.pem"), filepath.Join(dir, "server-ca.pem")
	require.NoError(t, os.WriteFile(server, authority, 0o600))
	require.NoError(t, os.WriteFile(copied, authority, 0o600))

	p, files := carryOut(t, Order{Dir: dir})
	assert.Equal(t, []string{"server-1.pem"}, files)
	assert.Equal(t, []string{server, copied}, p.Keyless)
	assert.Equal(t, []string{server}, p.Unmet)

	p, _ = carryOut(t, Order{Dir: dir, Clients: []string{"app"}, ClientsNamed: true})
	assert.Empty(t, p.Unmet, "the order is only for a client")
}

func TestANewClientReplacesNoSoundKey(t *testing.T) {
	dir, servers := t.TempDir(), []Server{{1, "a"}, {2, "b"}}
	withClients := func(o Order, names ...string) Order {
		o.Dir, o.Clients, o.ClientsNamed = dir, names, true
		return o
	}
	carryOut(t, withClients(Order{Servers: servers}, "admin"))

	_, files := carryOut(t, withClients(Order{}, "billing"))
	assert.Equal(t, []string{"billing.pem"}, files)
	_, files = carryOut(t, withClients(Order{Servers: append(servers, Server{3, "c"})}, "admin", "shop"))
	assert.Equal(t, []string{"server-3.pem", "shop.pem"}, files, "the first line, with more in it")
	_, files = carryOut(t, withClients(Order{Hosts: []string{"balancer"}}, "search"))
	assert.ElementsMatch(t, []string{"server-1.pem", "server-2.pem", "server-3.pem", "search.pem"}, files, "the servers lack a name")

	all := []string{"server-1.pem", "server-2.pem", "server-3.pem", "admin.pem", "billing.pem", "shop.pem", "search.pem"}
	_, files = carryOut(t, withClients(Order{Servers: servers}, "admin"))
	assert.ElementsMatch(t, all, files, "the first line renews")
	for _, renewal := range []Order{{Dir: dir}, {Dir: t.TempDir(), NamesFrom: dir}} {
		renewal.Clients = []string{"client"} // the default of --client
		_, files = carryOut(t, renewal)
		assert.ElementsMatch(t, all, files, "a renewal adds no client")
	}
}

func TestANewClientDoesNotStopARenewal(t *testing.T) {
	const day = 24 * time.Hour
	dir := t.TempDir()
	require.NoError(t, Make(dir, 20*day, []Request{{File: "server-1.pem", Name: "server 1"}}))
	for validity, want := range map[time.Duration]int{20 * day: 1, 365 * day: 2} {
		plan, err := Order{Dir: dir, Clients: []string{"admin"}, ClientsNamed: true, Validity: validity}.Plan()
		require.NoError(t, err)
		assert.Len(t, plan.Needs, want, validity)
	}
}

func TestAShortLivedClientShortensNoCertificate(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Make(dir, backdating/4, []Request{{File: "server-1.pem", Name: "server 1"}})) // due at once
	for validity, want := range map[time.Duration]int{time.Minute: 1, backdating / 3: 2} {
		plan, err := Order{Dir: dir, Clients: []string{"guest"}, ClientsNamed: true, Validity: validity}.Plan()
		require.NoError(t, err)
		assert.Len(t, plan.Needs, want, validity)
	}
}

func TestAClientCannotTakeTheFileOfTheAuthorityOrAServer(t *testing.T) {
	for _, name := range []string{"ca", "CA", "./ca", "ca-key", "server-1"} {
		assert.ErrorContains(t, Order{Dir: t.TempDir(), Clients: []string{"app", name}}.Validate(), "choose another name", name)
	}
	assert.NoError(t, Order{Dir: t.TempDir(), Clients: []string{"cache", "server-admin"}}.Validate())
}
