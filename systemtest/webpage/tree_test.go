package webpage

import (
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func (v *visit) set(c *client.Client, path, data string) {
	v.Helper()
	_, err := c.Set(v.Context(), path, []byte(data), client.AnyVersion)
	require.NoError(v, err)
}

func (v *visit) wantData(c *client.Client, path, want string) {
	v.Helper()
	if data, _, err := c.Get(v.Context(), path); err != nil || string(data) != want {
		v.Errorf("%s has %q, %v; want %q", path, data, err, want)
	}
}

func (v *visit) wantTyped(selector, want string) {
	v.Helper()
	processes.Eventually(v, selector+" has "+want, func() bool {
		return v.run(fmt.Sprintf(`document.querySelector(%q)?.value`, selector)) == want
	})
}

// liveTree changes the tree while the page shows it, also during an edit.
func liveTree(page *visit, session *client.Client) {
	page.Helper()
	page.create(session, "/live", "first", client.CreateOptions{})
	page.open("#/tree/live")
	page.awaitText("first")
	page.set(session, "/live", "second")
	page.create(session, "/live/a", "", client.CreateOptions{Mode: client.ModeContainer})
	page.create(session, "/live/b", "", client.CreateOptions{Mode: client.ModeTTL, TTL: 90 * time.Minute})
	page.awaitText("second")
	page.awaitText("a\ncontainer")
	page.awaitText("b\nTTL")

	page.click("Edit data")
	page.fill("main textarea", "mine")
	page.set(session, "/live", "third")
	page.create(session, "/live/c", "", client.CreateOptions{})
	page.awaitText("3 children")
	page.awaitText("a\ncontainer")
	page.wantTyped("main textarea", "mine")
	page.click("Save")
	page.awaitText("Another client has changed this znode")
	page.click("Cancel")
	page.awaitText("third")

	page.open("#/tree/live/b")
	page.awaitText("has not changed for 90 min")
	require.NoError(page, session.Delete(page.Context(), "/live/b", client.AnyVersion))
	page.awaitText("This znode has been deleted.")
}

// lockHolder follows a lock to its holder, a client of another server than the page's. The user needs admin rights.
func lockHolder(page *visit, session *client.Client) {
	page.Helper()
	holder := processes.Connect(page, client.Options{Servers: page.cluster.Addresses()[2:]})
	held, err := recipes.NewLock(holder, "/locks/backup", recipes.LockOptions{Identifier: "web1:4120"}).Acquire(page.Context())
	require.NoError(page, err)
	for i, id := range []string{"00a41c7be2d94f6b8a53c0de19f7b264", "0009e5f3a8b1472c9d60b4e7c2a1f835"} { // they sort before the holder
		page.create(session, "/locks/backup/"+id+"__lock__", fmt.Sprintf("web%d:3377", i+2), client.CreateOptions{Mode: client.ModeEphemeralSequential})
	}
	page.open("#/tree/locks/backup")
	page.awaitText(fmt.Sprintf("held by web1:4120, session %#x; 2 waiting", holder.SessionID()))
	marks := page.run(`[...document.querySelectorAll('.children .mono + *')].map(e => e.innerText).join()`)
	if marks != "holder,waits (1),waits (2)" {
		page.Errorf("the queue is %q", marks)
	}
	page.screenshot("lock", 1280, 560, "light")
	page.screenshot("lock-phone", 390, 844, "dark")
	page.click("session")
	page.awaitText("connected to server 3")
	page.awaitText("__lock__0000000000")
	page.screenshot("session", 1280, 300, "light")
	page.click("/locks/backup/")
	page.awaitText("held by")
	require.NoError(page, held.Release(page.Context()))
	page.awaitText(fmt.Sprintf("held by web2:3377, session %#x; 1 waiting", session.SessionID()))
}

func searchNames(page *visit, c *client.Client) {
	page.Helper()
	page.create(c, "/deep/down/old-Needle", "found it", client.CreateOptions{Parents: true})
	page.open("#/tree/")
	page.awaitText("deep")
	for _, name := range []string{"deep", "down"} {
		page.act(fmt.Sprintf(`[...document.querySelectorAll('.children a')].find(a => a.innerText.startsWith(%q))`, name), "e.focus()")
		page.key(" ")
	}
	page.awaitText("old-Needle")
	page.screenshot("branches", 1280, 560, "light")
	page.tabTo("Names that begin with")
	page.typeText("needle")
	page.awaitText("No child begins with this.")
	page.key("Enter")
	page.awaitText("1 match in")
	page.screenshot("search", 1280, 560, "light")
	page.click("deep/down/old-Needle")
	page.awaitText("found it")
}

func brokenJSON(page *visit, session *client.Client) {
	page.Helper()
	const valid, broken = `{"workers": 8}`, `{"workers": 8}{oops`
	page.create(session, "/json", valid, client.CreateOptions{})
	page.open("#/tree/json")
	page.awaitText(`"workers": 8`)
	page.click("Edit data")
	page.fill("main textarea", broken)
	page.click("Save")
	page.awaitText("The data was valid JSON, but your text is not")
	page.screenshot("json", 1280, 480, "light")
	page.wantData(session, "/json", valid)
	page.fill("main textarea", broken+"}")
	if strings.Contains(page.text(), "Save anyway") {
		page.Error("the warning outlasts the text that it is about")
	}
	page.click("Save")
	page.click("Save anyway")
	page.awaitText("20 bytes")
	page.wantData(session, "/json", broken+"}")
}

// typedTextStays makes a creation and an edit fail, and repeats them. It begins and ends logged in as Ann.
func typedTextStays(page *visit, session *client.Client) {
	page.Helper()
	page.open("#/tree/deep")
	page.awaitText("1 child")
	page.click("New child")
	page.fill("#create [name=name]", "down")
	page.fill("#create [name=data]", "much work")
	page.act(element("#create .main"), "e.click()")
	page.awaitText("already exists")
	page.screenshot("create", 1280, 560, "light")
	page.fill("#create [name=name]", "up")
	page.act(element("#create .main"), "e.click()")
	page.awaitText("/deep/up")
	page.wantData(session, "/deep/up", "much work")

	page.click("Edit data")
	page.fill("main textarea", "more work")
	readOnly := []client.ACL{{Perms: client.PermRead, ID: client.ID{Scheme: "world", ID: "anyone"}}}
	_, err := session.SetACL(page.Context(), "/deep/up", readOnly, client.AnyVersion)
	require.NoError(page, err)
	page.click("Save")
	processes.Eventually(page, "the page shows an error", func() bool { return page.run(`document.getElementById('trouble').hidden`) == false })
	page.click("Log out")
	page.click("Discard and log out")
	page.awaitText("much work")
	page.click("Edit data")
	page.fill("main textarea", "more work")
	page.logIn("super", "test")
	page.wantTyped("main textarea", "more work")
	page.click("Save")
	page.awaitText("1 of the data")
	page.wantData(session, "/deep/up", "more work")
	page.click("Log out")
	page.logIn("ann", "pass:word")
}
