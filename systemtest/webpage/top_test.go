package webpage

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// superUser has the password test.
const superUser = "super_digest = \"super:D/InIHSb7yEEbrWz8b9l71RjZJU=\"\n"

// topAndOwners finds a client of another server than the page's, which only an operator may do.
func topAndOwners(v *visit) {
	v.Helper()
	c := processes.Connect(v, client.Options{Servers: v.cluster.Addresses()[1:2]})
	if err := c.AddAuth(v.Context(), "digest", []byte("<b>billing\u202e:secret")); err != nil {
		v.Fatal(err)
	}
	v.create(c, "/workers", "", client.CreateOptions{})
	for i := range 37 {
		v.create(c, fmt.Sprint("/workers/", i), "", client.CreateOptions{Mode: client.ModeEphemeral})
	}
	const identity = "digest:<b>billingU+202E"

	v.open("#/tree/workers/0")
	v.sees("Seeing the client needs admin rights.")
	v.tabTo("Top")
	v.key("Enter")
	v.sees("log in as the super user")
	if strings.Contains(v.text(), "billing") {
		v.Errorf("Ann sees another client: %s", v.text())
	}
	for _, path := range []string{"api/top", "api/owner?session=0x100000001"} {
		for _, headers := range []string{"{}", "{Authorization: 'digest super:guess'}", "{'Zabkeeper-Token': 'GUESS'}", "{'Zabkeeper-Token': ' '}"} {
			if status := v.run(fmt.Sprintf(`fetch(%q, {headers: %s}).then(r => r.status)`, path, headers)); status != 403.0 {
				v.Errorf("%s with %s: got status %v, want 403", path, headers, status)
			}
		}
	}

	v.click("Log out")
	v.logIn("super", "test")
	v.sees(identity)
	v.picture("top", 1280, 900, "light")
	v.picture("top-phone", 390, 844, "dark")
	row, _ := v.run(`[...document.querySelectorAll('tr')].filter(r => r.innerText.includes('<b>billing'))
		.map(r => ['Session', 'Client', 'Server', 'Ephemerals'].map(name => r.querySelector('[data-name=' + name + ']').innerText.split('\n')[0]).join(' '))[0]`).(string)
	out, err := processes.Run("top", "owner", "/workers/0", v.cluster.Addresses()[2], "--auth", "digest:super:test")
	if cells := strings.Fields(row); err != nil || len(cells) != 4 || !strings.Contains(out, cells[0]) || !strings.Contains(out, cells[1]) ||
		cells[2] != "2" || cells[3] != "37" {
		v.Errorf("the page shows %q; the command: %s, %v", row, out, err)
	}

	v.tabTo("/workers")
	v.run(`void (window.before = document.activeElement)`)
	processes.Eventually(v, "the tables are renewed", func() bool { return v.run(`window.before.isConnected`) == false })
	v.awaitFocus("/workers")
	v.key("Enter")
	processes.Eventually(v, "the page shows the subtree", func() bool { return v.run(`document.querySelector('.path input').value`) == "/workers" })

	v.open("#/tree/workers/0")
	v.sees("connected to server 2")
	v.sees(identity)
}
