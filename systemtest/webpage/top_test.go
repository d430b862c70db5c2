package webpage

import (
	"fmt"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// superUser has the password test.
const superUser = "super_digest = \"super:D/InIHSb7yEEbrWz8b9l71RjZJU=\"\n"

// topAndOwners finds a client that is connected to another server than the page, which only an operator may do.
func topAndOwners(page *visit, session *client.Client) {
	page.Helper()
	c := processes.Connect(page, client.Options{Servers: page.cluster.Addresses()[1:2]})
	require.NoError(page, c.AddAuth(page.Context(), "digest", []byte("<b>billing\u202e:secret")))
	page.create(c, "/workers", "", client.CreateOptions{})
	for i := range 37 {
		page.create(c, fmt.Sprint("/workers/", i), "", client.CreateOptions{Mode: client.ModeEphemeral})
	}
	writes.Sync(page, session)
	const identity = "digest:<b>billingU+202E"

	page.open("#/tree/workers/0")
	page.awaitText("Seeing the client needs admin rights.")
	page.tabTo("Top")
	page.key("Enter")
	page.awaitText("log in as the super user")
	if strings.Contains(page.text(), "billing") {
		page.Errorf("Ann sees another client: %s", page.text())
	}
	for _, path := range []string{"api/top", "api/owner?session=0x100000001"} {
		for _, headers := range []string{"{}", "{Authorization: 'digest super:guess'}", "{'Zabkeeper-Token': 'GUESS'}", "{'Zabkeeper-Token': ' '}"} {
			if status := page.run(fmt.Sprintf(`fetch(%q, {headers: %s}).then(r => r.status)`, path, headers)); status != 403.0 {
				page.Errorf("%s with %s: got status %v, want 403", path, headers, status)
			}
		}
	}

	page.click("Log out")
	page.logIn("super", "test")
	page.awaitText(identity)
	page.screenshot("top", 1280, 900, "light")
	page.screenshot("top-phone", 390, 844, "dark")
	row, _ := page.run(`[...document.querySelectorAll('tr')].filter(r => r.innerText.includes('<b>billing'))
		.map(r => ['Session', 'Client', 'Server', 'Ephemerals'].map(name => r.querySelector('[data-name=' + name + ']').innerText.split('\n')[0]).join(' '))[0]`).(string)
	out, err := processes.Run("top", "owner", "/workers/0", page.cluster.Addresses()[2], "--auth", "digest:super:test")
	if cells := strings.Fields(row); err != nil || len(cells) != 4 || !strings.Contains(out, cells[0]) || !strings.Contains(out, cells[1]) ||
		cells[2] != "2" || cells[3] != "37" {
		page.Errorf("the page shows %q; the command: %s, %v", row, out, err)
	}

	page.tabTo("/workers")
	page.run(`void (window.before = document.querySelector('.top').appendChild(document.createElement('p')))`)
	processes.Eventually(page, "the tables are renewed", func() bool { return page.run(`window.before.isConnected`) == false })
	page.awaitFocus("/workers")
	page.key("Enter")
	processes.Eventually(page, "the page shows the subtree", func() bool { return page.run(`document.querySelector('.path input').value`) == "/workers" })

	page.open("#/tree/workers/0")
	page.awaitText("connected to server 2")
	page.awaitText(identity)
}
