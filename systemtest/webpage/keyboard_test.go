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

func (v *visit) types(text string) {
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
	v.types(user)
	v.key("Tab")
	v.types(password)
	v.key("Enter")
	v.sees("Log out " + user)
}

// keyboardOnly walks through the tree, and creates, edits and deletes a node, without a click.
func keyboardOnly(v *visit, c *client.Client) {
	v.Helper()
	for _, path := range []string{"/keys", "/keys/first", "/keys/second", "/keys/third"} {
		v.create(c, path, "data of "+path+".", client.CreateOptions{})
	}
	v.tabTo("Tree")
	v.key("Enter")
	v.sees("zookeeper")
	v.key("/")
	v.types("/keys/first")
	v.key("Enter")
	v.sees("data of /keys/first.")
	v.sees("third")
	v.key("ArrowDown") // goes on from the node that is shown
	v.key("ArrowRight")
	v.sees("data of /keys/second.")
	v.key("ArrowLeft")
	v.awaitFocus("second")

	v.tabTo("New child")
	v.key("Enter")
	v.types("made")
	v.key("Enter")
	v.sees("No data (0 bytes)")
	v.tabTo("Edit")
	v.key("Enter")
	v.key("Escape")
	v.sees("No data (0 bytes)")
	v.tabTo("Edit")
	v.key("Enter")
	v.types("typed")
	v.key("Escape") // keeps what was typed
	v.key("Ctrl+Enter")
	v.sees("5 bytes")
	v.tabTo("Delete")
	v.key("Enter")
	v.awaitFocus("Cancel")
	v.key("Tab")
	v.key("Enter")
	v.sees("3 children")
	if _, found, err := c.Exists(v.Context(), "/keys/made"); found || err != nil {
		v.Errorf("the node was not deleted: %v", err)
	}
}
