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
	require.NoError(t, c.AddAuth(t.Context(), "digest", []byte("super:test")))
	for _, path := range []string{"/open", "/closed/worker"} {
		page.create(c, path, "", client.CreateOptions{Mode: client.ModeEphemeral, Parents: true})
	}

	page.open("#/sessions")
	page.awaitText("Sessions at this server")
	page.awaitText("/open")
	if strings.Contains(page.text(), "/worker") {
		t.Errorf("a stranger sees a path: %s", page.text())
	}
	page.logIn("super", "test")
	page.awaitText("/worker")
}
