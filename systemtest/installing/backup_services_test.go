package installing

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// An upgrade restarts the services whose command line matches a pattern in the package's script.
func TestWhichBackupsAnUpgradeRestarts(t *testing.T) {
	script, err := os.ReadFile("../../packaging/after-install.sh")
	require.NoError(t, err)
	found := regexp.MustCompile(`/cmdline" \| grep -Eq '(.*)'`).FindSubmatch(script)
	if found == nil {
		t.Fatal("the script has no pattern for command lines")
	}
	pattern := regexp.MustCompilePOSIX(string(found[1]))
	for command, want := range map[string]bool{
		"/usr/bin/zabkeeper backup create --tls /etc/zabkeeper --every 1h /backups": true,
		"zabkeeper -c production backup create /backups --continuous":               true,
		"/bin/sh -c zabkeeper backup create --every=1h /backups >>log":              true,
		"/bin/sh -c zabkeeper backup create /backups && dpkg -i zabkeeper.deb":      false,
		"/usr/bin/zabkeeper backup create --keep 30 /backups":                       false,
	} {
		if got := pattern.MatchString(command + " "); got != want { // in /proc, the last argument has a terminator too
			t.Errorf("%s: restarted is %v", command, got)
		}
	}
}
