package webpage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// delay gives each request of the browser this latency.
func (v *visit) delay(ms int) {
	v.Helper()
	v.do("Network.enable", nil)
	v.do("Network.emulateNetworkConditions", map[string]any{"offline": false, "latency": ms, "downloadThroughput": -1, "uploadThroughput": -1})
}

// mouseOn returns a function that clicks where a button is now. Its argument is 2 for the second
// click of a double click.
func (v *visit) mouseOn(text string) func(count int) {
	v.Helper()
	const target = `[...document.querySelectorAll('button')].find(e => e.checkVisibility() && e.innerText.startsWith(%q))`
	v.act(fmt.Sprintf(target, text), "window.spot = e.getBoundingClientRect()")
	x, y := v.run(`spot.x + spot.width / 2`), v.run(`spot.y + spot.height / 2`)
	return func(count int) {
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			v.do("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": x, "y": y, "button": "left", "clickCount": count})
		}
	}
}

func (v *visit) await(condition string) {
	v.Helper()
	processes.Eventually(v, condition, func() bool { return v.run("Boolean("+condition+")") == true })
}

func (v *visit) awaitNoMessage() {
	v.Helper()
	v.await(`document.getElementById('messages').innerText === ''`)
}

func (v *visit) chooseFile(text string) {
	v.Helper()
	v.act(element("input[type=file]"), fmt.Sprintf(`
		const chosen = new DataTransfer()
		chosen.items.add(new File([%q], 'export.json'))
		e.files = chosen.files
		e.dispatchEvent(new Event('change'))`, text))
}

// TestPageCanBeTrusted has a part for each way in which the page could mislead a user who writes.
func TestPageCanBeTrusted(t *testing.T) {
	page := newVisit(t, true)
	ann := page.connect()
	require.NoError(t, ann.AddAuth(t.Context(), "digest", []byte("ann:secret")))
	page.open("")
	page.awaitText("leads")
	page.logIn("ann", "secret")
	page.delay(200)
	for _, part := range []func(*visit, *client.Client){
		bringBackProtected, newChildIsProtected, noLockout, secondClicks, sameRules, draftsStay, listKeepsItsPlace,
		presentation, wrongLogins, unknownOutcome, viewsRecover,
	} {
		part(page, ann)
	}
}

func bringBackProtected(page *visit, ann *client.Client) {
	page.create(ann, "/app/db", "password", client.CreateOptions{ACL: client.CreatorACL(), Parents: true})
	before, _, err := ann.GetACL(page.Context(), "/app/db")
	require.NoError(page, err)
	page.must(ann.SetACL(page.Context(), "/app", before, client.AnyVersion))
	downloads := page.TempDir()
	page.do("Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": downloads})
	page.open("#/tree/app")
	page.click("Export")
	var exported []byte
	processes.Eventually(page, "the file is complete", func() bool {
		exported, _ = os.ReadFile(filepath.Join(downloads, "app.json"))
		return strings.HasSuffix(string(exported), subtree.LastLine+"\n")
	})
	page.click("Delete")
	page.awaitText("Delete 2 znodes?")
	page.typeText("2")
	page.key("Enter")
	page.await(`location.hash === '#/tree/'`)
	page.await(`document.querySelector('.crumbs').textContent === '/'`)
	page.chooseFile(string(exported))
	page.awaitText("The top of the file goes to / itself.")
	page.run(`document.querySelector('main .card:last-child form button')?.click()`) // Cancel

	page.open("#/tree/app")
	page.awaitText("/app does not exist.")
	page.awaitText("zookeeper")
	page.screenshot("missing", 1280, 400, "light")
	page.chooseFile(string(exported))
	page.click("Apply 2 changes")
	page.awaitText("1 child")
	for _, path := range []string{"/app", "/app/db"} {
		acl, _, err := ann.GetACL(page.Context(), path)
		require.NoError(page, err)
		require.Equal(page, before, acl, path)
	}
}

func (v *visit) must(_ any, err error) {
	v.Helper()
	require.NoError(v, err)
}

func newChildIsProtected(page *visit, _ *client.Client) {
	page.click("New child")
	page.awaitText("New znode in /app")
	page.awaitText("gets the ACL of its parent")
	page.fill("#create [name=name]", "token")
	page.fill("#create [name=data]", "s3cret")
	page.screenshot("new-child", 1280, 700, "light")
	page.screenshot("new-child-phone", 390, 844, "dark")
	page.act(element("#create [value=a]"), "e.click()")
	page.click("Create")
	page.awaitText("No entry has the permission admin")
	page.act(element("#permit [value=cancel]"), "e.click()")
	page.act(element("#create [value=a]"), "e.click()")
	page.click("Create")
	page.awaitText("6 bytes")
	_, _, err := page.connect().Get(page.Context(), "/app/token")
	require.ErrorIs(page, err, client.ErrNoAuth)
}

func noLockout(page *visit, ann *client.Client) {
	page.click("Edit ACL")
	page.fill("main .entry input", "ann:secret")
	page.click("Save")
	page.click("Change the ACL")
	page.awaitText("needs the hash of the password")
	page.act(element("main .edit button"), "e.click()") // Cancel

	toggleRead := func() {
		page.click("Edit ACL")
		page.act(element("main .entry [value=r]"), "e.click()")
		page.click("Save")
	}
	toggleRead()
	page.awaitText("No entry has the permission read")
	page.click("Change the ACL")
	page.awaitText("Permission denied.")
	page.screenshot("unreadable", 1280, 400, "light")
	toggleRead()
	page.click("Change the ACL")
	page.awaitText("s3cret")
	page.wantData(ann, "/app/token", "s3cret")
}

func secondClicks(page *visit, ann *client.Client) {
	page.create(ann, "/json", "{}", client.CreateOptions{})
	page.open("#/tree/json")
	page.awaitText("2 bytes")
	page.run(`window.writes = 0
		window.fetch = (send => (url, o) => { if (o.method !== 'GET') writes++; return send(url, o) })(fetch)`)
	page.click("Edit data")
	page.fill("main textarea", "{broken")
	save := page.mouseOn("Save")
	save(1)
	save(2)
	page.key("Ctrl+Enter")
	page.awaitText("your text is not")
	require.Equal(page, 0.0, page.run("writes"))
	page.fill("main textarea", "[10]")
	page.act(element("form.edit"), "e.querySelector('.main').click(); e.querySelector('.main').click(); e.requestSubmit()")
	page.awaitText("1 of the data")
	require.Equal(page, 1.0, page.run("writes"))

	page.chooseFile(`{"path":"/a"}`)
	apply := page.mouseOn("Apply")
	apply(1)
	page.awaitText("1 child")
	apply(2) // Delete is here now
	require.Equal(page, false, page.run(`Boolean(document.querySelector('[aria-busy], dialog[open]'))`))
	page.awaitNoMessage()
}

func sameRules(page *visit, ann *client.Client) {
	page.chooseFile("")
	page.awaitText("this file is empty")
	for i := range 2 {
		page.create(ann, fmt.Sprint("/large/", i), strings.Repeat("x", 600_000), client.CreateOptions{Parents: true})
		page.must(recipes.NewSemaphore(ann, "/pool", 2, recipes.LockOptions{Identifier: fmt.Sprint("web", i)}).Acquire(page.Context()))
	}
	page.open("#/tree/large")
	page.awaitText("2 children")
	page.click("Export")
	page.awaitText("too large to import on the page")

	page.create(ann, "/pool-__lock__/a__lock__", "late", client.CreateOptions{Mode: client.ModeEphemeralSequential, Parents: true})
	for _, path := range []string{"/pool-__lock__", "/pool"} {
		page.open("#/tree" + path)
		page.await(fmt.Sprintf(`document.querySelector('.crumbs').textContent === %q`, path))
		page.awaitText("held by 2 clients; 1 waiting")
		page.awaitText("late\nwaits (1)")
	}
	page.screenshot("semaphore", 1280, 560, "light")
	page.open("#/tree/zookeeper")
	page.awaitText("quota")
	require.NotContains(page, page.text(), "Delete")
}

func draftsStay(page *visit, ann *client.Client) {
	page.create(ann, "/notes", "first", client.CreateOptions{})
	page.open("#/tree/notes")
	page.awaitText("5 bytes")
	page.click("Edit data")
	page.fill("main textarea", "mine")
	page.open("#/tree/large")
	page.click("New child")
	page.fill("#create [name=name]", "kid")
	page.run("history.back()")
	page.wantTyped("main textarea", "mine")
	page.await(`!document.querySelector('dialog[open]')`)

	page.set(ann, "/notes", "theirs")
	page.click("Save")
	page.awaitText("theirs")
	page.wantTyped("main textarea", "mine")
	page.screenshot("conflict", 1280, 480, "light")
	page.click("Overwrite")
	page.awaitText("2 of the data")
	page.wantData(ann, "/notes", "mine")

	page.open("#/tree/large")
	page.awaitText("2 children")
	page.click("New child")
	page.wantTyped("#create [name=name]", "kid")
	page.click("Cancel")
}

func listKeepsItsPlace(page *visit, ann *client.Client) {
	ops := new(client.Ops).Create("/many", nil, client.CreateOptions{})
	for i := range 700 {
		ops.Create(fmt.Sprintf("/many/n%03d", i), nil, client.CreateOptions{})
	}
	page.must(ann.Multi(page.Context(), ops))
	const list = `document.querySelector('.tree > section')`
	page.open("#/tree/many/n650")
	page.await(`document.querySelector('.children [aria-current]')?.innerText === 'n650'`)
	page.open("#/tree/many")
	page.awaitText("700 children")
	page.click("Show more")
	page.awaitText("n399")
	page.run(list + ".scrollTop = 9000")
	page.click("n300")
	page.await(`document.querySelector('.children [aria-current]')?.innerText === 'n300'`)
	page.run("history.back()")
	page.awaitText("700 children")
	page.await(list + ".scrollTop === 9000")

	page.fill(`[aria-label="Names that begin with"]`, "69")
	page.click("Search")
	page.awaitText("17 matches")
	page.open("#/sessions")
	page.awaitText("Sessions at this server")
	page.run("history.back()")
	page.awaitText("17 matches")
	page.wantTyped(`[aria-label="Names that begin with"]`, "69")
}

func presentation(page *visit, ann *client.Client) {
	page.run(`for (const name of document.querySelectorAll('dt')) name.style.fontSize = '24px'`)
	page.await(`[...document.querySelectorAll('dt')].every(name => name.scrollWidth <= name.clientWidth)`)

	page.click("Log out")
	page.logIn("super", "test")
	page.open("#/top/")
	page.await(element(fmt.Sprintf(`a[href="#/sessions/%#x"]`, ann.SessionID())))
	page.click("Log out")

	// No healthy cluster names a page of the manual, so the test adds a finding to the answer.
	page.run(`window.realFetch = fetch
		window.fetch = async (url, o) => {
			const answer = await realFetch(url, o)
			if (!url.startsWith('api/cluster')) return answer
			const state = await answer.json()
			state.verdict.findings = [{code: 'a', severity: 'notice', evidence: 'b', next: 'see docs/operate/c.md#d.', guide: 'https://example.com/docs/e.md#f'}]
			return Response.json(state)
		}`)
	page.open("#/")
	page.await(element(`a[href="https://example.com/docs/operate/c.md#d"]`))
	page.run(`void (window.fetch = realFetch)`)
}

func wrongLogins(page *visit, ann *client.Client) {
	page.create(ann, "/app/public", "for all", client.CreateOptions{ACL: client.OpenACL()})
	page.open("#/tree/app/public")
	page.awaitText("You may not list these znodes.")
	page.awaitNoMessage()
	page.click("New child")
	page.awaitText("open to everyone")
	page.fill("#create [name=name]", "mine")
	page.click("Add an entry")
	page.click("Create")
	page.awaitText("the scheme auth needs a login")
	for _, kept := range []string{"mine", ""} { // the first Cancel after an error keeps the text
		page.click("Cancel")
		page.click("New child")
		page.wantTyped("#create [name=name]", kept)
	}
	page.click("Cancel")

	page.click("Log in")
	page.fill("#login [name=user]", "ann")
	page.fill("#login [name=scheme]", "sasl")
	page.act(element("#login .main"), "e.click()")
	page.awaitText("wrong user or password")
	page.await(`document.getElementById('user').innerText === 'Log in'`)

	page.run(`(async () => {
		for (let i = 0; i < 12; i++) await fetch('api/stat?path=/', {headers: {Authorization: 'digest bob:guess' + i}})
	})()`)
	page.open("#/tree/app/db")
	page.logIn("ann", "secret")
	page.awaitText("8 bytes")
}

// unknownOutcome confirms a deletion on the leader's page while the followers are frozen.
func unknownOutcome(page *visit, ann *client.Client) {
	page.create(ann, "/doomed", "x", client.CreateOptions{})
	own := page.address
	defer func() { page.address = own }()
	page.address = page.addresses[page.cluster.AwaitLeader().ID-1]
	page.open("#/tree/doomed")
	page.awaitText("1 byte")
	page.click("Delete")
	page.awaitText("Delete this znode?")
	followers := page.cluster.Followers()
	for _, s := range followers {
		s.Signal(syscall.SIGSTOP)
	}
	page.act(element("#remove .main"), "e.click()")
	page.awaitText("outcome is unknown")
	page.screenshot("unknown-outcome", 1280, 560, "light")
	for _, s := range followers {
		s.Signal(syscall.SIGCONT)
	}
	page.cluster.AwaitServing(page.cluster.Servers...)
	page.do("Page.navigate", map[string]any{"url": "about:blank"}) // or the page could report the deletion at any time
}

// viewsRecover opens views while the page's server is down. It also saves an edit, whose answer cannot come.
func viewsRecover(page *visit, _ *client.Client) {
	own := page.cluster.Servers[0]
	page.open("#/tree/notes")
	page.awaitText("4 bytes")
	page.click("Edit data")
	page.fill("main textarea", "after the outage")
	own.Kill()
	page.click("Save")
	page.awaitText("outcome is unknown")
	for view, text := range map[string]string{"#/tree/json": "1 child", "#/sessions": "Sessions at this server"} {
		page.open(view)
		page.await(`document.getElementById('stale').innerText === 'This server does not answer'`)
		page.cluster.Start(own)
		page.awaitText(text)
		page.awaitNoMessage()
		own.Kill()
	}
	page.cluster.Start(own)
	page.open("#/sessions")
	page.awaitText("Sessions at this server")
	page.awaitText(fmt.Sprintf("%#x", page.connect().SessionID()))
	page.open("#/tree/notes")
	page.wantTyped("main textarea", "after the outage")
	page.click("Save")
	page.awaitText("16 bytes")
}
