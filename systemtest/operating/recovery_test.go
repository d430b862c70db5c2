package operating

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// archiveApp starts a continuous backup, and waits until it has the new znode /app.
func (s *site) archiveApp() {
	background(s.t, "backup", "create", "--continuous", s.backups, s.Addresses()[0])
	s.awaitArchived(s.Connect(s.t), "/app")
}

// restoreOutput returns both outputs of a restore that must succeed.
func (s *site) restoreOutput(args ...string) string {
	s.t.Helper()
	args = append([]string{"backup", "restore", "--server", s.Addresses()[0]}, args...)
	out, err := exec.Command(processes.Binary, args...).CombinedOutput()
	require.NoError(s.t, err, "%s", out)
	return string(out)
}

func TestUndoRefusesThePresent(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.archiveApp()
	_, err := processes.Run("backup", "restore", "--path", "/app", s.backups, s.Addresses()[0])
	require.ErrorContains(t, err, "is the present")
	require.Contains(t, s.restoreOutput("--path", "/app", "--dry-run", s.backups), "--at")
	require.NotContains(t, newSite(t, 1).restoreOutput("--path", "/app", s.backups), "--at", "another cluster")

	// This is also a folder that earlier versions have made of a URL.
	copied := filepath.Join(t.TempDir(), "gs:")
	processes.Eventually(t, "no file vanishes during the copy", func() bool {
		return exec.Command("cp", "-rT", s.backups, copied).Run() == nil
	})
	verify := exec.Command(processes.Binary, "backup", "verify", "gs://")
	verify.Dir = filepath.Dir(copied)
	require.NoError(t, verify.Run())
	s.runCommand("delete", "/app")
	_, err = processes.Run("backup", "restore", "--replace", s.backups, s.Addresses()[0])
	require.ErrorContains(t, err, "is the present")
	_, err = processes.Run("backup", "restore", "--path", "/app", copied, s.Addresses()[0])
	require.ErrorContains(t, err, "is the present", "a fresh copy looks like a running archive")
	newest := regexp.MustCompile(`--at (0x\w+)`).FindStringSubmatch(err.Error())[1]
	require.Contains(t, s.restoreOutput("--path", "/app", "--at", newest, copied), "1 created")
}

func TestUndoRefusesThePresentOfARunningServer(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.runCommand("create", "/app")
	data := s.Servers[0].Data
	_, err := processes.Run("backup", "restore", "--path", "/app", data, s.Addresses()[0])
	require.ErrorContains(t, err, "is the present")
	require.NotContains(t, newSite(t, 1).restoreOutput("--path", "/app", data), "--at", "another cluster")

	copied := t.TempDir()
	processes.Eventually(t, "no file vanishes during the copy", func() bool {
		return exec.Command("cp", "-rT", data, copied).Run() == nil
	})
	s.runCommand("delete", "/app")
	require.Contains(t, s.restoreOutput("--path", "/app", copied), "1 created")
}

func TestUndoRefusesThePresentInAStore(t *testing.T) {
	storetest.Start(t)
	s := newSite(t, 1)
	s.backups = "s3://bucket/backups"
	s.archiveApp()
	_, err := processes.Run("backup", "restore", "--path", "/app", s.backups, s.Addresses()[0])
	require.ErrorContains(t, err, "is the present")
}

// TestAdviceAfterInterruptedRestores leaves the tree as two restores in a row do that are killed.
func TestAdviceAfterInterruptedRestores(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.archiveApp()
	operator := processes.Connect(t, client.Options{Servers: s.Addresses(), Operator: true})
	mirror := func(request wire.MirrorRequest) (response wire.MirrorResponse) {
		processes.Eventually(t, "the server takes the step", func() bool {
			var err error
			response, err = operator.Mirror(t.Context(), &request)
			return err == nil
		})
		return response
	}
	for range 2 {
		begun := mirror(wire.MirrorRequest{Step: wire.MirrorBegin, Replace: true})
		mirror(wire.MirrorRequest{Step: wire.MirrorClear, Copy: begun.Zxid})
	}
	advice := map[string]string{}
	for _, source := range []string{s.backups, s.Servers[0].Data} {
		processes.Eventually(t, "verify refuses "+source, func() bool {
			_, err := processes.Run("backup", "verify", source)
			return err != nil && strings.Contains(err.Error(), "incomplete")
		})
		_, err := processes.Run("backup", "zookeeper", source, t.TempDir())
		require.ErrorContains(t, err, "incomplete")
		advice[source] = regexp.MustCompile(`--at 0x[0-9a-f]+`).FindString(err.Error())
		require.NotEmpty(t, advice[source], err)
	}
	for source, at := range advice {
		s.restoreOutput(append(strings.Fields(at), "--replace", source)...)
		s.runCommand("get", "/app")
	}
}

func TestBackupRenewsItsInvitation(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.archiveApp()
	operator := processes.Connect(t, client.Options{Servers: s.Addresses(), Operator: true})
	require.NoError(t, operator.AddAuth(t.Context(), wire.SchemeOperator, nil))
	names, err := operator.Children(t.Context(), "/zookeeper/config")
	require.NoError(t, err)
	require.Len(t, names, 1)
	for range 3 {
		processes.Eventually(t, "there is an invitation to delete", func() bool {
			return operator.Delete(t.Context(), "/zookeeper/config/"+names[0], client.AnyVersion) == nil
		})
	}
}

// TestBackupAsksForALogin, unless it has admin rights without one.
func TestBackupAsksForALogin(t *testing.T) {
	t.Parallel()
	const logins = "enforce_auth = [\"sasl\"]\nsasl = {users = {backup = \"pw\"}, super_users = [\"backup\"]}\n"
	local := processes.NewWith(t, 1, logins)
	processes.Must(t, processes.Binary, "backup", "create", t.TempDir(), local.Addresses()[0])
	require.NotContains(t, local.Servers[0].ReadLog(), "only clients that have logged in")

	c := processes.NewWith(t, 1, "operators = []\n"+logins) // as from another machine
	create := []string{"backup", "create", t.TempDir(), c.Addresses()[0]}
	_, err := processes.Run(create...)
	require.ErrorContains(t, err, "--auth")
	_, err = processes.Run(append(create, "--auth", "sasl:backup:pw")...)
	require.NoError(t, err)
}
