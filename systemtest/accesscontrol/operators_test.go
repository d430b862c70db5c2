package accesscontrol_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// operatorCommands are the commands of operators, in an order in which each can succeed.
var operatorCommands = []struct {
	line      string // DIR is an empty directory, BACKUPS a folder with a backup, and SESSION the owner of /owned
	output    string // a part of the output after a success
	endless   bool   // the command runs until it is stopped
	noSession bool   // so a SASL login cannot work
	anyone    bool   // it needs no admin rights
}{
	{line: "status --may-stop 3", output: "may stop", anyone: true},
	{line: "top --once", output: "SESSION", noSession: true},
	{line: "top slow 192.0.2.1", output: "Slowed", noSession: true},
	{line: "top release 192.0.2.1", output: "Released", noSession: true},
	{line: "top owner /owned", output: "127.0.0.1", noSession: true},
	{line: "top end SESSION", output: "Ended", noSession: true},
	{line: "trace", output: "tracing server", endless: true, noSession: true},
	{line: "config show", output: "operators = []", noSession: true},
	{line: "word envi", output: "Environment", noSession: true},
	{line: "fault none", output: "none", noSession: true},
	{line: "node invite", output: "ZABKEEPER_TOKEN="},
	{line: "node add 4", output: "4 voters"},
	{line: "backup create DIR", output: "up to"},
	{line: "history --path /undone", output: "result=ok"},
	{line: "undo --yes /undone", output: "1 deleted"},
	{line: "backup restore --path /undone BACKUPS", output: "1 created"},
	{line: "backup restore --replace --wait 1s BACKUPS", output: "0 sessions"},
	{line: "node format 3", output: "has data format 3"},
	{line: "node remove 3", output: "3 voters"},
	{line: "elect-leader", output: "leads epoch", noSession: true},
}

// TestEveryLoginOfTheSuperUser gives no rights to any address, so that only the login counts, as on a distant machine.
func TestEveryLoginOfTheSuperUser(t *testing.T) {
	t.Parallel()
	tls := t.TempDir()
	processes.Must(t, processes.Binary, "cert", "--dir", tls, "--client", "admin,client")
	certificate := func(name string) string { return fmt.Sprintf("--ca %s/ca.pem --cert %[1]s/%s.pem", tls, name) }
	for login, flags := range map[string]string{
		"certificate": certificate("admin"),
		"digest":      "--auth digest:" + superLogin,
		"sasl":        "--auth sasl:admin:password",
		"ordinary":    certificate("client") + " --auth digest:super:wrong",
	} {
		t.Run(login, func(t *testing.T) {
			t.Parallel()
			cluster, names := startForOperators(t, tls)
			for _, c := range operatorCommands {
				cluster.AwaitServing(cluster.Servers[:2]...)
				dir := t.TempDir()
				line := strings.ReplaceAll(names.Replace(c.line), "DIR", dir+"/new") + " --server " + cluster.Servers[0].Client + " " + flags
				var until string
				if c.endless {
					until = c.output
				}
				output, ok := runUntil(t, dir, line, until)
				switch {
				case login == "ordinary" && !c.anyone:
					require.False(t, ok, "%s: %s", line, output)
					require.Contains(t, output, "super", line)
					require.NotRegexp(t, "mirror|NOAUTH", output, line)
				case login == "sasl" && c.noSession:
					require.False(t, ok, "%s: %s", line, output)
					require.Contains(t, output, "use the certificate of x509.super_user or the password of super_digest", line)
				default:
					require.True(t, ok, "%s: %s", line, output)
					require.Contains(t, output, c.output, line)
				}
			}
		})
	}
}

// startForOperators starts three members and a server that has joined, and prepares what operatorCommands need.
func startForOperators(t *testing.T, tls string) (_ *processes.Cluster, names *strings.Replacer) {
	specs := processes.Loopback(t, 4)
	for i := range specs {
		specs[i].Flags = []string{"--faults", "none"}
	}
	cluster := processes.Prepare(t, specs[:3], fmt.Sprintf(`operators = []
super_digest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
sasl = {users = {admin = "password"}, super_users = ["admin"]}
x509 = {enabled = true, super_user = "CN=admin"}
tls = {unified = true, certificate = "%[1]s/server-1.pem", trusted = "%[1]s/ca.pem"}
`, tls))
	cluster.StartAll()
	run := func(args ...string) string {
		output, err := processes.Run(append(args, "--server", cluster.Servers[0].Client, "--auth", "digest:"+superLogin)...)
		require.NoError(t, err)
		return output
	}
	token := regexp.MustCompile(`ZABKEEPER_TOKEN=(\S+)`).FindStringSubmatch(run("node", "invite"))[1]
	specs[3].Flags = append(specs[3].Flags, "--token", token)
	cluster.PlanAt(specs[3])
	cluster.AwaitServing(cluster.Join())

	backups := t.TempDir()
	run("create", "/undone")
	run("backup", "create", backups)
	owner := cluster.Connect(t)
	_, err := owner.Create(t.Context(), "/owned", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	return cluster, strings.NewReplacer("BACKUPS", backups, "SESSION", fmt.Sprintf("%#x", owner.SessionID()))
}

// runUntil runs a command to its end, or until it has printed a text, unless that is empty. It reports whether the command has not failed.
func runUntil(t *testing.T, dir, line, until string) (output string, ok bool) {
	cmd := exec.Command(processes.Binary, strings.Fields(line)...)
	log := filepath.Join(dir, "output")
	p, err := process.Start(cmd, log)
	require.NoError(t, err)
	defer p.End(time.Minute)
	var ended bool
	processes.Eventually(t, line+" is done", func() bool {
		ended = p.Ended()
		text, _ := os.ReadFile(log)
		output = string(text)
		return ended || until != "" && strings.Contains(output, until)
	})
	return output, !ended || cmd.ProcessState.Success()
}

func TestConfigShowHasWhatIsInForce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	specs := processes.Loopback(t, 3)
	write := func(id int, password string, connections int) {
		text := fmt.Sprintf("sasl.users.bob = %q\nmax_client_connections = %d\n", password, connections)
		require.NoError(t, os.WriteFile(fmt.Sprintf("%s/%d.toml", dir, id), []byte(text), 0o600))
	}
	for i := range specs {
		specs[i].Settings = fmt.Sprintf("include = \"%s/%d.toml\"\n", dir, i+1)
	}
	write(1, "first-password", 60)
	write(2, "first-password", 60)
	write(3, "first-password", 70)
	cluster := processes.Prepare(t, specs, "")
	cluster.StartAll()
	run := func(line string) string {
		output, err := processes.Run(append(strings.Fields(line), cluster.Servers[0].Client)...)
		require.NoError(t, err)
		require.NotContains(t, output, "-password")
		return output
	}
	const limits = "\nmax_client_connections = 60  # differs: server 1, server 2\nmax_client_connections = 70  # differs: server 3\n"
	const users = `sasl.users = {"bob" = (secret)}`
	shown := run("config show")
	require.Contains(t, shown, limits)
	require.Contains(t, shown, "\n"+users+"\n")
	require.NotContains(t, run("config show -o json"), "hidden")
	processes.Eventually(t, "status notices the limit, but allows a stop", func() bool {
		status, err := processes.Run("status", cluster.Servers[0].Client)
		_, stopErr := processes.Run("status", "--may-stop", "3", cluster.Servers[0].Client)
		return err == nil && stopErr == nil && strings.Contains(status, "server 3: it has max_client_connections = 70 (server 1: 60)")
	})

	// A reload applies the password, but not the limit.
	write(2, "second-password", 80)
	cluster.Servers[1].Signal(syscall.SIGHUP)
	processes.Eventually(t, "the password differs", func() bool {
		shown = run("config show")
		return strings.Contains(shown, users+"  # differs: server 1, server 3\n"+users+"  # differs: server 2\n")
	})
	require.Contains(t, shown, limits)

	cluster.Servers[2].Kill()
	shown, err := processes.Run("config", "show", cluster.Servers[0].Client)
	require.ErrorContains(t, err, "the settings of server 3 are missing")
	require.Contains(t, shown, "\nmax_client_connections = 60\n")
}
