package webpage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestSessionsWithAccessRules(t *testing.T) {
	rules := filepath.Join(t.TempDir(), "access.toml")
	require.NoError(t, os.WriteFile(rules, []byte("['/closed']"), 0o600))
	page := newVisit(t, false, func(specs []processes.Spec) {
		for i := range specs {
			specs[i].Settings = fmt.Sprintf("access_file = %q\n", rules) + specs[i].Settings
		}
	})
	c := processes.Connect(t, client.Options{Servers: page.cluster.Addresses()[:1]})
	page.create(c, "/worker", "", client.CreateOptions{Mode: client.ModeEphemeral})

	page.open("#/sessions")
	page.awaitText("Sessions at this server")
	page.awaitText("You may not see their ephemeral znodes")
	if strings.Contains(page.text(), "/worker") {
		t.Errorf("a stranger sees a path: %s", page.text())
	}
	page.logIn("super", "test")
	page.awaitText("/worker")
}
