package webpage

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var keyCodes = map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, "ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40, "/": 191}

// key presses a key, such as Tab or Ctrl+Enter, wherever the focus is.
func (v *visit) key(name string) {
	v.Helper()
	name, control := strings.CutPrefix(name, "Ctrl+")
	event := map[string]any{"type": "keyDown", "key": name, "windowsVirtualKeyCode": keyCodes[name]}
	if control {
		event["modifiers"] = 2
	} else if name == "Enter" {
		event["text"] = "\r"
	}
	v.do("Input.dispatchKeyEvent", event)
	v.do("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": name})
}

func (v *visit) typeText(text string) {
	v.Helper()
	v.do("Input.insertText", map[string]any{"text": text})
}

// focused reports whether the focus is on a control whose label begins with this text.
func (v *visit) focused(label string) bool {
	v.Helper()
	return v.run(fmt.Sprintf(`(e => e.matches('a, button, input, select, textarea') && (e.ariaLabel ?? e.innerText).startsWith(%q))(document.activeElement)`,
		label)) == true
}

func (v *visit) awaitFocus(label string) {
	v.Helper()
	processes.Eventually(v, "the focus is on "+label, func() bool { return v.focused(label) })
}

// tabTo presses Tab until the focus is on a control.
func (v *visit) tabTo(label string) {
	v.Helper()
	processes.Eventually(v, "Tab reaches "+label, func() bool {
		for i := 0; i < 50 && !v.focused(label); i++ {
			v.key("Tab")
		}
		return v.focused(label)
	})
}

func (v *visit) logIn(user, password string) {
	v.Helper()
	v.tabTo("Log in")
	v.key("Enter")
	v.typeText(user)
	v.key("Tab")
	v.typeText(password)
	v.key("Enter")
	v.awaitText("Log out " + user)
}

// keyboardOnly walks through the tree, and creates, edits and deletes a node, without a click.
func keyboardOnly(page *visit, session *client.Client) {
	page.Helper()
	for _, path := range []string{"/keys", "/keys/first", "/keys/second", "/keys/third"} {
		page.create(session, path, "data of "+path+".", client.CreateOptions{})
	}
	page.tabTo("Tree")
	page.key("Enter")
	page.awaitText("zookeeper")
	page.key("/")
	page.typeText("/keys/first")
	page.key("Enter")
	page.awaitText("data of /keys/first.")
	page.awaitText("third")
	page.key("ArrowDown") // moves on from the node that the page shows
	page.key("ArrowRight")
	page.awaitText("data of /keys/second.")
	page.key("ArrowLeft")
	page.awaitFocus("second")

	page.tabTo("New child")
	page.key("Enter")
	page.typeText("made")
	page.key("Enter")
	page.awaitText("No data (0 bytes)")
	page.tabTo("Edit")
	page.key("Enter")
	page.key("Escape")
	page.awaitText("No data (0 bytes)")
	page.tabTo("Edit")
	page.key("Enter")
	page.typeText("typed")
	page.key("Escape") // keeps what was typed
	page.key("Ctrl+Enter")
	page.awaitText("5 bytes")
	page.tabTo("Delete")
	page.key("Enter")
	page.awaitFocus("Cancel")
	page.key("Tab")
	page.key("Enter")
	page.awaitText("3 children")
	if _, found, err := session.Exists(page.Context(), "/keys/made"); found || err != nil {
		page.Errorf("the node was not deleted: %v", err)
	}
}
