package webpage

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// cutAtNextWrite makes all requests fail from the next write on, until the test sets isCut to false. Unless that write arrives, the
// test can deliver it later.
func (v *visit) cutAtNextWrite(arrives bool) {
	v.Helper()
	v.run(fmt.Sprintf(`window.send ??= fetch.bind(window)
		Object.assign(window, {isCut: false, deliver: null, healthChecks: 0})
		void (window.fetch = async (url, o) => {
			if (!deliver && o.method !== 'GET') {
				deliver = () => send(url, o).then(r => r.status)
				if (%v) await deliver()
				isCut = true
			}
			if (isCut) throw new Error('lost')
			if (url.startsWith('api/cluster')) healthChecks++
			return send(url, o)
		})`, arrives))
}

// pageWrite is a write to the znode that the page shows, which has the data "old" and the child "a".
type pageWrite struct {
	name     string
	prepare  func(*visit)
	confirm  string // the selector of the button that sends it
	isStored func(page *visit, c *client.Client, path string) bool
}

var pageWrites = []pageWrite{
	{"data", func(page *visit) {
		page.click("Edit data")
		page.fill("main textarea", "new")
	}, "main .edit .main", func(page *visit, c *client.Client, path string) bool { return page.stat(c, path).Version > 0 }},
	{"acl", func(page *visit) {
		page.click("Edit ACL")
		page.act(element("main .entry [value=d]"), "e.click()")
		page.click("Save")
	}, "#permit[open] .main", func(page *visit, c *client.Client, path string) bool {
		acl, _, err := c.GetACL(page.Context(), path)
		return err == nil && fmt.Sprint(acl) == "[world:anyone:crwa]"
	}},
	{"creation", func(page *visit) {
		page.click("New child")
		page.awaitText("open to everyone")
		page.fill("#create [name=name]", "b")
	}, "#create .main", func(page *visit, c *client.Client, path string) bool { return page.exists(c, path+"/b") }},
	{"deletion", func(page *visit) {
		page.click("Delete")
		page.awaitText("Delete 2 znodes?")
		page.typeText("2")
	}, "#remove .main", func(page *visit, c *client.Client, path string) bool { return !page.exists(c, path) }},
	{"import", func(page *visit) {
		page.chooseFile(`{"path":"/b"}`)
		page.awaitText("Nothing has changed yet")
	}, "main .edit .main", func(page *visit, c *client.Client, path string) bool { return page.exists(c, path+"/b") }},
}

func (v *visit) stat(c *client.Client, path string) client.Stat {
	v.Helper()
	stat, _, err := c.Exists(v.Context(), path)
	require.NoError(v, err)
	return stat
}

// visitZnode creates and shows a znode for a pageWrite.
func (v *visit) visitZnode(c *client.Client, path string) {
	v.Helper()
	v.create(c, path, "old", client.CreateOptions{})
	v.create(c, path+"/a", "", client.CreateOptions{})
	v.open("#/tree" + path)
	v.await(fmt.Sprintf(`document.querySelector('.crumbs')?.textContent === %q`, path))
	v.awaitText("1 child")
}

func TestOutcomesOfWrites(t *testing.T) {
	page := newVisit(t, true)
	c := page.connect()
	for _, w := range pageWrites {
		path := "/" + w.name + "-refused"
		page.visitZnode(c, path)
		w.prepare(page)
		page.must(c.SetACL(t.Context(), path, client.ReadACL(), client.AnyVersion))
		page.act(element(w.confirm), "e.click()")
		page.await(`/ermission denied|the tree has changed/.test(document.body.innerText)`)
		require.NotRegexp(t, "unknown|was stored", page.text(), path)
		require.False(t, w.isStored(page, c, path), path)

		for _, arrives := range []bool{true, false} {
			path := fmt.Sprintf("/%s-%v", w.name, arrives)
			page.visitZnode(c, path)
			w.prepare(page)
			page.cutAtNextWrite(arrives)
			page.act(element(w.confirm), "e.click()")
			page.awaitText("outcome is unknown")
			require.Equal(t, arrives, w.isStored(page, c, path), path)
			page.run("isCut = false; healthChecks = 0")
			if !arrives { // reads that miss the write decide nothing
				page.await("healthChecks >= 2")
				require.Contains(t, page.text(), "outcome is unknown", path)
				require.NotRegexp(t, "Nothing has changed|was stored|Not saved", page.text(), path)
				require.Equal(t, 200.0, page.run("deliver()"), path)
			}
			page.await(`!document.body.innerText.includes('unknown') && !document.querySelector('form.edit, dialog[open]')`)
			require.True(t, w.isStored(page, c, path), path)
		}
	}
	for _, part := range []func(*visit, *client.Client){typingAfterALostAnswer, takenName, refusedPassword, exportsAndOrigins} {
		part(page, c)
	}
}

func typingAfterALostAnswer(page *visit, c *client.Client) {
	page.visitZnode(c, "/typing")
	page.click("Edit data")
	page.fill("main textarea", "v1")
	page.cutAtNextWrite(true)
	page.click("Save")
	page.awaitText("outcome is unknown")
	page.fill("main textarea", "v1 and more")
	page.run("isCut = false")
	page.awaitText("your earlier attempt was stored. What you have typed since is not saved yet.")
	page.click("Save")
	page.awaitText("2 of the data")
	page.wantData(c, "/typing", "v1 and more")
}

// takenName loses a refusal. The znode that exists has the same data, but is not the user's.
func takenName(page *visit, c *client.Client) {
	page.visitZnode(c, "/taken")
	page.click("New child")
	page.awaitText("open to everyone")
	page.fill("#create [name=name]", "a")
	page.cutAtNextWrite(true)
	page.click("Create")
	page.awaitText("outcome is unknown")
	page.run("isCut = false")
	page.click("Create")
	page.awaitText("already exists. The outcome of your earlier attempt is unknown.")
	page.click("Cancel")
}

// refusedPassword changes a password without the old one, and then logs in again without losing the draft.
func refusedPassword(page *visit, c *client.Client) {
	require.NoError(page, c.AddAuth(page.Context(), "digest", []byte("carol:old")))
	page.create(c, "/rotated", "", client.CreateOptions{ACL: append(client.CreatorACL(), client.ReadACL()...)})
	page.open("#/tree/rotated")
	page.logIn("carol", "new")
	page.awaitText("digest:carol:x")
	page.click("Edit ACL")
	page.act(element("main .entry select"), "e.value = 'auth'; e.dispatchEvent(new Event('change'))")
	page.click("Save")
	page.click("Change the ACL")
	page.awaitText("Permission denied.")
	page.click("Close")
	page.awaitNoMessage()

	page.click("Log out")
	page.click("Log in again")
	page.fill("#login [name=password]", "old")
	page.act(element("#login .main"), "e.click()")
	page.await(`!document.querySelector('dialog[open]') && document.querySelector('.waiting')`)
	page.wantTyped("main .entry select", "auth")
	page.click("Save")
	page.click("Change the ACL")
	page.awaitText("1 of the ACL")
}

func exportsAndOrigins(page *visit, c *client.Client) {
	page.visitZnode(c, "/apps")
	page.chooseFile(`{"export":"begin","origin":"/apps/gone"} {"path":"/","text":"x"} {"export":"end"}`)
	page.awaitText("This file was exported from /apps/gone, not from here.")
	page.click("go to /apps/gone")
	page.awaitText("/apps/gone does not exist.")

	page.create(c, "/apps/vault", "", client.CreateOptions{ACL: []client.ACL{{Perms: client.PermRead, ID: client.ID{Scheme: "ip", ID: "192.0.2.7"}}}})
	page.do("Browser.setDownloadBehavior", map[string]any{"behavior": "deny"})
	page.open("#/tree/apps")
	page.click("Export")
	page.awaitText("you may not read them: /apps/vault")

	page.run(`void (window.fetch = (url, o) => url.startsWith('api/subtree') ? new Promise(() => { window.exporting = o.signal }) : send(url, o))`)
	page.click("Export")
	page.await("window.exporting")
	page.click("Log out")
	page.run(`document.querySelector('#logout[open] .danger')?.click()`)
	page.await("exporting.aborted")
}

// TestPageAtTheLimitOfConnections also checks the figures for clients that only ping, watch or own znodes.
func TestPageAtTheLimitOfConnections(t *testing.T) {
	const limit = 20
	page := newVisit(t, true, func(specs []processes.Spec) {
		specs[0].Settings = fmt.Sprintf("max_client_connections = %d\nmax_connections = %[1]d\n", limit) + specs[0].Settings
	})
	far := processes.Connect(t, client.Options{Servers: page.cluster.Addresses()[1:2]})
	page.create(far, "/cfg/owned", "", client.CreateOptions{Mode: client.ModeEphemeral, Parents: true})
	ops := new(client.Ops)
	for i := range 2100 {
		ops.Create(fmt.Sprint("/e", i), nil, client.CreateOptions{Mode: client.ModeEphemeral})
	}
	page.must(far.Multi(t.Context(), ops.Create("/quiet", nil, client.CreateOptions{})))
	var last *client.Client
	for range limit {
		last = page.connect()
	}
	writes.Sync(t, last)
	page.create(last, "/quiet/mine", "", client.CreateOptions{Mode: client.ModeEphemeral})
	refused, err := net.Dial("tcp", page.cluster.Addresses()[0])
	require.NoError(t, err)
	defer refused.Close()
	_, _ = refused.Write([]byte("srvr")) // the server may have hung up already
	_, err = refused.Read(make([]byte, 1))
	require.Error(t, err, "the clients have not used up their connections")

	page.open("")
	page.awaitText("leads")
	page.open("#/tree/cfg")
	page.click("Edit data")
	page.fill("main textarea", "saved")
	page.click("Save")
	page.awaitText("5 bytes")

	page.logIn("super", "test")
	page.open("#/top/quiet")
	page.awaitText(fmt.Sprintf("%#x", last.SessionID()))
	page.awaitText("≈ 1")
	page.await(`document.querySelectorAll('[data-name=Session]').length === 1`)
	page.open("#/top/missing")
	page.awaitText("/missing does not exist.")

	address, _ := page.run(fmt.Sprintf(`import('./server.js').then(s => s.poll('owner', {session: '%#x'})).then(o => o.address)`, far.SessionID())).(string)
	require.True(t, strings.HasPrefix(address, "127.0.0.1:"), address)
	page.open("#/sessions")
	page.fill("[aria-label='Address or session']", address)
	page.awaitText(fmt.Sprintf("%#x", far.SessionID()))
	page.awaitText("not known here")
}
