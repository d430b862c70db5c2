package webpage

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// scene is a visit at one size, with the clients that its cluster has at every size.
type scene struct {
	*visit
	width, height int
	ann           *client.Client // at the page's server, with many watches
	far           *client.Client // at another server
	withTLS       string         // the address of the page for a browser with a certificate
}

// TestPageAtEverySize uses the page on a phone, on one held sideways, and on a small laptop. All share a cluster and a browser.
func TestPageAtEverySize(t *testing.T) {
	s := newScene(t)
	for _, size := range [][2]int{{390, 720}, {844, 390}, {1366, 650}} {
		s.width, s.height = size[0], size[1]
		s.resize()
		for _, part := range []func(*scene){
			(*scene).overwriting, (*scene).loggingOut, (*scene).sessions, (*scene).staysCurrent, (*scene).locks,
			(*scene).largeFolder, (*scene).tables, (*scene).smallFaults, (*scene).imports, (*scene).certificate,
		} {
			part(s)
		}
	}
}

func newScene(t *testing.T) *scene {
	t.Helper()
	classPath := processes.NeedJavaClients(t)
	dir := t.TempDir()
	table, admin := filepath.Join(dir, "nodes"), fmt.Sprint("127.0.0.1:", processes.FreePorts(t, 1)[0])
	require.NoError(t, os.WriteFile(table, []byte("1 127.0.0.1 7101 7201 2181\n"), 0o600))
	processes.Must(t, processes.Binary, "cert", "--nodes", table, "--dir", dir)
	s := &scene{visit: newVisit(t, true, func(specs []processes.Spec) {
		files := fmt.Sprintf("certificate = %q\ntrusted = %q\n", filepath.Join(dir, "server-1.pem"), filepath.Join(dir, "ca.pem"))
		specs[0].Settings += fmt.Sprintf("[tls]\n%s[admin_tls]\n%[1]saddress = %q\nclients = \"need\"\n", files, admin)
		for i := range specs {
			specs[i].Settings += "[x509]\nenabled = true\n"
		}
	})}
	curator := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath,
		"testdata/CuratorLock.java", s.cluster.Addresses()[2], "/curator")
	processes.Pipes(t, curator)
	t.Cleanup(func() { _ = curator.Wait() }) // the end of the test has killed it

	s.ann = s.connect()
	require.NoError(t, s.ann.AddAuth(t.Context(), "digest", []byte("ann:secret")))
	s.far = processes.Connect(t, client.Options{Servers: s.cluster.Addresses()[1:2]})
	s.fillTree()
	s.presentCertificate(dir, admin)
	return s
}

const manyWatches = 450

func (s *scene) fillTree() {
	protected := client.CreateOptions{ACL: client.CreatorACL()}
	s.create(s.ann, "/secret", "for Ann", protected)
	s.create(s.ann, "/secret/customer", "", client.CreateOptions{Mode: client.ModeEphemeral, ACL: client.OpenACL()})
	s.create(s.ann, "/binary", strings.Repeat("\x00abc", 20), client.CreateOptions{})
	ops := new(client.Ops).Create("/many", []byte("the folder's value"), client.CreateOptions{})
	for i := range manyWatches {
		ops.Create(fmt.Sprintf("/many/n%03d", i), nil, client.CreateOptions{})
	}
	s.must(s.ann.Multi(s.Context(), ops))
	for i := range manyWatches {
		_, _, _, err := s.ann.GetW(s.Context(), fmt.Sprintf("/many/n%03d", i))
		require.NoError(s, err)
	}
	_, _, _, err := s.ann.ChildrenW(s.Context(), "/binary")
	require.NoError(s, err)
	for i := range 6 {
		s.create(s.far, fmt.Sprint("/workers/w", i), "", client.CreateOptions{Mode: client.ModeEphemeral, Parents: true})
	}
	s.create(s.far, "/service/block-", "", client.CreateOptions{Mode: client.ModeEphemeralSequential, Parents: true})
	for i := range 90 {
		s.must(recipes.NewRWLock(s.far, "/readers", recipes.LockOptions{Identifier: fmt.Sprint("web", i)}).Read().Acquire(s.Context()))
	}
	writes.Sync(s, s.ann)
}

// presentCertificate puts a proxy with the client's certificate before admin_tls, because Chromium takes such a certificate only
// from a database that needs further tools.
func (s *scene) presentCertificate(dir, admin string) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "client.pem"), filepath.Join(dir, "client.pem"))
	require.NoError(s, err)
	ca, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	require.NoError(s, err)
	trusted := x509.NewCertPool()
	require.True(s, trusted.AppendCertsFromPEM(ca))
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: admin})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: trusted}}
	server := httptest.NewServer(proxy)
	s.Cleanup(server.Close)
	s.withTLS = server.URL + "/"
	acl, err := client.ParseACL("auth::cdrwa")
	require.NoError(s, err)
	acl = append(acl, client.ACL{Perms: client.PermRead, ID: client.ID{Scheme: "x509", ID: pair.Leaf.Subject.String()}})
	s.create(s.ann, "/certified", "for a certificate", client.CreateOptions{ACL: acl})
	s.create(s.ann, "/certified/agent", "", client.CreateOptions{Mode: client.ModeEphemeral})
}

func (s *scene) resize() { s.setSize(s.width, s.height) }

// look checks that nothing scrolls sideways, and takes a screenshot.
func (s *scene) look(name string) {
	s.Helper()
	wide := s.run(`[document.documentElement, ...document.querySelectorAll('.scrolls, pre')].filter(e => e.scrollWidth > e.clientWidth)
		.map(e => e.tagName).join()`)
	require.Empty(s, wide, "%s scrolls sideways at %d px", name, s.width)
	s.screenshot(fmt.Sprint(name, "-", s.width), s.width, s.height, "light")
	s.resize()
}

func (s *scene) awaitInView(selector string) {
	s.Helper()
	s.await(fmt.Sprintf(`(r => r?.height && r.top >= 0 && r.bottom <= innerHeight + 1)(%s?.getBoundingClientRect())`, element(selector)))
}

// open waits until the page has changed its view, which closes any dialog.
func (s *scene) open(fragment string) {
	s.Helper()
	if s.run(`location.origin + '/'`) != s.address {
		s.visit.open(fragment)
		s.await(fmt.Sprintf(`location.origin + '/' === %q && document.querySelector('nav [aria-current]')`, s.address))
		return
	}
	s.run(fmt.Sprintf(`location.hash === %q || new Promise(changed => {
		addEventListener('hashchange', () => changed(), {once: true})
		location.hash = %[1]q
	})`, fragment))
}

// logInAs is quicker than logIn, which uses the keyboard.
func (s *scene) logInAs(user, password string) {
	s.Helper()
	s.click("Log in")
	s.fill("#login [name=user]", user)
	s.fill("#login [name=password]", password)
	s.act(element("#login .main"), "e.click()")
	s.awaitText("Log out " + user)
}

func (s *scene) openSession(c *client.Client) { s.open(fmt.Sprintf("#/sessions/%#x", c.SessionID())) }

func (s *scene) overwriting() {
	path, lines := fmt.Sprint("/settings-", s.width), strings.Repeat("1,\n", 40)
	s.create(s.ann, path, "["+lines+"1]", client.CreateOptions{})
	s.open("#/tree" + path)
	s.awaitText("123 bytes")
	s.click("Edit data")
	s.fill("main textarea", "["+lines)
	s.set(s.ann, path, "theirs")
	s.run("scrollTo(0, 10000)")
	s.key("Ctrl+Enter")
	s.awaitInView(".question:not([hidden]) .caution")
	s.click("Save anyway")
	for range 2 {
		s.awaitText("Another client has changed this znode")
		s.await(`!document.querySelector('[aria-busy]')`)
		s.awaitInView(".question:not([hidden]) .caution")
		s.key("Enter")
		s.key("Ctrl+Enter")
	}
	s.await(`!document.querySelector('[aria-busy]')`)
	s.look("conflict")
	s.wantData(s.ann, path, "theirs")
	s.click("Overwrite")
	s.awaitText("2 of the data")

	s.click("Edit ACL")
	s.act(element("main .entry [value=d]"), "e.click()")
	s.must(s.ann.SetACL(s.Context(), path, client.OpenACL(), client.AnyVersion))
	s.click("Save")
	s.click("Change the ACL")
	s.awaitInView(".question .caution")
	s.click("Overwrite")
	s.click("Change the ACL")
	s.awaitText("2 of the ACL")

	s.click("Edit data")
	require.NoError(s, s.ann.Delete(s.Context(), path, client.AnyVersion))
	s.click("Save")
	s.awaitText("nothing was saved, because the znode has been deleted")
	s.click("Cancel")
}

func (s *scene) loggingOut() {
	s.logInAs("ann", "secret")
	s.open("#/tree/secret")
	s.awaitText("for Ann")
	s.click("Edit data")
	s.fill("main textarea", "for Ann!")
	s.open("#/")
	s.click("Log out")
	s.awaitInView("#logout .danger")
	s.look("logout")
	s.click("Cancel")
	s.await(`!document.querySelector('dialog[open]')`)
	s.open("#/tree/secret")
	s.wantTyped("main textarea", "for Ann!")
	s.click("Log out")
	s.click("Discard and log out")
	s.awaitText("Permission denied.")
	require.NotContains(s, s.run(`document.body.textContent`), "for Ann")
	require.Equal(s, "no-store", s.run(`fetch('api/node?path=/many').then(r => r.headers.get('Cache-Control'))`))
}

func (s *scene) sessions() {
	s.open("#/sessions")
	s.awaitText("this page")
	s.awaitText("451 in all")
	s.look("sessions")
	for _, route := range []string{"api/sessions", fmt.Sprint("api/session?id=", s.ann.SessionID())} {
		answer := s.run(fmt.Sprintf(`fetch(%q).then(r => r.text())`, route))
		require.NotRegexp(s, "customer|agent|digest:ann", answer)
	}
	s.fill("main input", fmt.Sprint("0", s.far.SessionID()))
	s.awaitText("at server 2")
	require.NotContains(s, s.text(), "127.0.0.1")
	s.fill("main input", "")

	s.open(fmt.Sprintf("#/sessions/0x0%x", s.far.SessionID()))
	s.awaitText("on the page of server 2")
	s.awaitText("Seeing the client needs admin rights.")
	s.awaitText("/workers/w5")

	s.openSession(s.ann)
	s.awaitText("2 paths that you may not see")
	s.awaitText("/binary children")
	s.look("session")
	for _, text := range []string{"201 to 400 of 451", "/many/n449 data"} {
		s.click("Next")
		s.awaitText(text)
	}
	s.logInAs("ann", "secret")
	s.awaitText("/secret/customer")
	require.NotContains(s, s.text(), "digest:ann")
	s.click("Log out")
}

func (s *scene) staysCurrent() {
	path := fmt.Sprint("/leaving-", s.width)
	leaving := processes.Connect(s, client.Options{Servers: s.cluster.Addresses()[1:2]})
	s.create(leaving, path, "", client.CreateOptions{Mode: client.ModeEphemeral})
	writes.Sync(s, s.ann)
	s.open("#/tree/")
	s.await(`document.querySelector('.crumbs')?.textContent === '/'`)
	s.fill(`[aria-label="Names that begin with"]`, "leaving")
	s.click("Search")
	s.awaitText("1 match")
	s.awaitText("As of ")
	s.open("#/tree" + path)
	s.logInAs("super", "test")
	s.awaitText("connected to server 2")
	require.NoError(s, leaving.Close(s.Context()))
	s.awaitText("there is no session")
	s.open("#/tree/")
	s.awaitText("0 matches")
	s.open("#/tree/binary") // the search would hide it
	s.await(`document.querySelector('.children [aria-current]')?.innerText === 'binary'`)
	s.openSession(s.ann)
	s.awaitText("digest:ann")
	s.click("Log out")
}

func (s *scene) locks() {
	s.open("#/tree/curator")
	s.awaitText("held by curator-host, session")
	s.awaitText("1 participant")
	s.open("#/tree/readers")
	s.awaitText("90 participants")
	require.Equal(s, 90.0, s.run(`document.querySelectorAll('.children .mono').length`))
	s.look("lock")
	s.fill(`[aria-label="Names that begin with"]`, "web89")
	s.await(`document.querySelectorAll('.children .mono').length === 1`)
	s.fill(`[aria-label="Names that begin with"]`, "")
	s.open("#/tree/service")
	s.awaitText("block-0000000000\nephemeral")
	require.NotContains(s, s.text(), "held by")
}

func (s *scene) largeFolder() {
	s.open("#/tree/many")
	s.awaitText("450 children")
	s.awaitInView("pre[aria-label=Data]")
	s.look("folder")
	s.act(element(".path input"), "e.focus()")
	for presses := 0; !s.focused("Edit data"); presses++ {
		require.Less(s, presses, 15, "Edit data is too many presses of Tab away")
		s.key("Tab")
	}
	s.open("#/tree/binary")
	s.awaitText("This data is not text")
	s.await(`getComputedStyle(document.querySelector('pre.hex .mono')).whiteSpace === 'pre'`)
	s.look("hex")
}

func (s *scene) tables() {
	s.open("#/")
	s.awaitText("leads")
	s.look("cluster")
	s.run(`import('./server.js').then(server => server.setToken('EXPIRED'))`)
	s.logInAs("super", "test")
	s.open("#/top/")
	s.awaitText("digest:ann")
	s.look("top")
	s.await(`[...document.querySelectorAll('[data-name=Client] > div > .mono')].every(address => address.getClientRects().length === 1)`)
	s.act(element("[data-name=Client]"), "getSelection().selectAllChildren(e)")
	s.awaitText("Paused while text is selected.")
	require.Contains(s, s.run("getSelection().toString()"), "127.0.0.1")
	s.click("Log out")
	s.logInAs("super", "wrong")
	s.awaitText("The password of super may be wrong")
	s.click("Log out")
}

func (s *scene) smallFaults() {
	s.open("#/tree/secret")
	s.logInAs(strings.Repeat("n", 40), "wrong")
	s.awaitText("may be wrong")
	s.look("long-name")
	s.click("Log out")
	s.open("#/tree/a%00b")
	s.await(`!document.getElementById('stale').hidden`)
	require.NotContains(s, s.text(), "Waiting")
}

// imports completes an import that has made its znodes, but not their counter. An export says what it does not keep.
func (s *scene) imports() {
	path := fmt.Sprint("/queue-", s.width)
	s.create(s.ann, path, "", client.CreateOptions{Mode: client.ModeTTL, TTL: time.Hour})
	s.do("Browser.setDownloadBehavior", map[string]any{"behavior": "deny"})
	s.open("#/tree" + path)
	s.awaitText("has not changed for 1 h")
	s.create(s.ann, path+"/locks", "", client.CreateOptions{Mode: client.ModeContainer})
	s.click("Export")
	s.awaitText("an export does not keep containers")
	s.chooseFile(`{"path":"/","text":"","counter":3}`)
	s.awaitText("Raising it by 2")
	s.click("Apply")
	s.awaitText("has not changed for 1 h")
	made, err := s.ann.Create(s.Context(), path+"/n", nil, client.CreateOptions{Mode: client.ModePersistentSequential})
	require.NoError(s, err)
	require.Equal(s, path+"/n0000000003", made)
}

func (s *scene) certificate() {
	own := s.address
	defer func() { s.address = own }()
	s.address = s.withTLS
	s.open("#/tree/certified")
	s.awaitText("for a certificate")
	s.openSession(s.ann)
	s.awaitText("/certified/agent")
	require.NotContains(s, s.text(), "customer")
}
