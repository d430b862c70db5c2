package cli

import (
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// TestCertRenews: cert renews all certificates with all their names, and never creates a second authority in a directory.
func TestCertRenews(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tls")
	nodes := filepath.Join(t.TempDir(), "nodes.txt")
	require.NoError(t, os.WriteFile(nodes, []byte("4 10.0.0.4 1 2 3\n5 zk5 1 2 3\n"), 0o600))
	status, _, stderr := run("", "cert", "--dir", dir, "--nodes", nodes, "--host", "balancer", "--client", "anna")
	if status != 0 || !strings.Contains(stderr, "a new certificate authority") {
		t.Fatalf("got %d, %s", status, stderr)
	}
	names := func() map[string]string {
		all := map[string]string{}
		for _, r := range certificates.Issued(dir) {
			all[r.File] = r.Name + ": " + strings.Join(r.Hosts, " ")
		}
		return all
	}
	before := names()
	if before["server-5.pem"] != "server 5: balancer localhost zk5 127.0.0.1 ::1" || before["anna.pem"] != "anna: " {
		t.Fatalf("got %v", before)
	}
	status, stdout, stderr := run("", "cert", "--dir", dir)
	if status != 0 || strings.Contains(stderr, "authority") || strings.Count(stdout, "\n") != 4 {
		t.Errorf("renewed: got %d, %s%s", status, stdout, stderr)
	}
	after := names()
	for file, was := range before {
		if after[file] != was {
			t.Errorf("%s was for %s, and is for %s", file, was, after[file])
		}
	}
	if file := certificates.FileFor(dir, "zk5"); file != filepath.Join(dir, "server-5.pem") {
		t.Errorf("for zk5: %s", file)
	}
	if after["server-1.pem"] != "" {
		t.Error("a server that does not exist got a certificate")
	}
	replaced := t.TempDir()
	status, _, stderr = run("", "cert", "--dir", replaced, "--names-from", replaced)
	require.Equal(t, 2, status, stderr)
	status, _, stderr = run("", "cert", "--dir", replaced, "--names-from", dir)
	require.Zero(t, status, stderr)
	require.Equal(t, certificates.Issued(dir), certificates.Issued(replaced))
	status, _, stderr = run("", "cert", "--dir", dir, "--names-from", dir)
	require.Equal(t, 2, status, stderr)
	require.Contains(t, stderr, "has the same CA")

	require.NoError(t, os.Remove(filepath.Join(dir, "ca-key.pem")))
	if status, _, stderr = run("", "cert", "--dir", dir); status != 1 || !strings.Contains(stderr, "run this where the authority was created") {
		t.Errorf("on a machine without the authority's key: got %d, %s", status, stderr)
	}
}

func TestCertMakesOnlyWhatIsNeeded(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tls")
	contents := func() map[string]string {
		all := map[string]string{}
		entries, _ := os.ReadDir(dir) // it does not exist at first
		for _, entry := range entries {
			text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
			require.NoError(t, err)
			all[entry.Name()] = string(text)
		}
		return all
	}
	// expect runs the command, which must print and change exactly these files.
	expect := func(flags string, wantStatus int, files, said string) {
		t.Helper()
		before := contents()
		status, stdout, stderr := run("", append([]string{"cert", "--if-needed", "--dir", dir}, strings.Fields(flags)...)...)
		require.Equal(t, wantStatus, status, stderr)
		require.Contains(t, stderr, said)
		require.Equal(t, strings.Fields(files), strings.Fields(strings.ReplaceAll(stdout, dir+string(filepath.Separator), "")))
		after := contents()
		for file, text := range before {
			require.Equal(t, strings.Contains(files, file), after[file] != text, file)
		}
	}
	expect("", 0, "server-1.pem client.pem ca.pem", "a new certificate authority")
	expect("", 0, "", "up to date")
	expect("--client anna", 0, "anna.pem", "made anna.pem, because it was missing")
	expect("--host Balancer,*.example.org,0:0::2", 0, "server-1.pem", "not valid for *.example.org, 0:0::2, Balancer")
	expect("--host Balancer,*.example.org,0:0::2", 0, "", "up to date")

	require.NoError(t, certificates.Make(dir, time.Minute, []certificates.Request{{File: "anna.pem", Name: "anna"}}))
	expect("--days 1", 0, "anna.pem", "only valid until")
	expect("--days 1", 0, "", "up to date")

	other := t.TempDir()
	require.NoError(t, certificates.Make(other, time.Hour, []certificates.Request{{File: "bob.pem", Name: "bob"}}))
	require.NoError(t, os.Rename(filepath.Join(other, "bob.pem"), filepath.Join(dir, "bob.pem")))
	expect("--client carl,bob", 1, "", "bob.pem is not signed by")
	for _, lost := range []string{"ca.pem", "ca-key.pem"} {
		require.NoError(t, os.Remove(filepath.Join(dir, lost)))
		expect("", 1, "", "but no ca.pem")
	}
}

// TestCertForeign: the certificates of other machines are found without the authority's key.
func TestCertForeign(t *testing.T) {
	dir := t.TempDir()
	nodes := filepath.Join(t.TempDir(), "nodes.txt")
	cert := func(table string, flags ...string) string {
		t.Helper()
		require.NoError(t, os.WriteFile(nodes, []byte(table), 0o600))
		status, stdout, stderr := run("", append([]string{"cert", "--nodes", nodes, "--dir", dir}, flags...)...)
		require.Zero(t, status, stderr)
		return stdout
	}
	const production = "1 10.0.0.1 7101 7201 2181\n2 two.example.org 7101 7201 2181\n"
	require.Empty(t, cert(production, "--foreign"))
	require.NoFileExists(t, filepath.Join(dir, "ca.pem"))
	cert(production)
	require.NoError(t, os.Remove(filepath.Join(dir, "ca-key.pem")))

	require.Empty(t, cert(production+"3 10.0.0.3 7101 7201 2181\n", "--foreign"))
	require.Equal(t, "server-1.pem was made for 10.0.0.1\nserver-2.pem was made for two.example.org\n",
		cert("1 10.0.0.4 7101 7201 2181\n", "--foreign"))
}

func TestCertSkipsFilesWithoutAKey(t *testing.T) {
	dir := t.TempDir()
	status, _, stderr := run("", "cert", "--dir", dir)
	require.Zero(t, status, stderr)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return string(text)
	}
	block, _ := pem.Decode([]byte(read("server-1.pem")[strings.Index(read("server-1.pem"), "-----BEGIN CERT"):]))
	withoutKey := map[string]string{
		"server-ca.pem": read("ca.pem"),
		"server-1.pem":  string(pem.EncodeToMemory(block)),
	}
	for name, text := range withoutKey {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	otherServer := filepath.Join(t.TempDir(), "nodes.txt")
	require.NoError(t, os.WriteFile(otherServer, []byte("2 10.0.0.2 1 2 3\n"), 0o600))
	for _, c := range []struct {
		flags  []string
		status int
	}{
		{[]string{"--if-needed", "--client", "shop"}, 1}, // it cannot vouch for the server's file
		{nil, 1},
		{[]string{"--nodes", otherServer}, 0},
	} {
		status, stdout, stderr := run("", append([]string{"cert", "--dir", dir}, c.flags...)...)
		require.Equal(t, c.status, status, stderr)
		require.Contains(t, stdout, "shop.pem")
		for name, text := range withoutKey {
			require.Equal(t, text, read(name))
			require.Contains(t, stderr, "skipped "+filepath.Join(dir, name))
		}
	}

	status, _, stderr = run("", "cert", "--dir", dir, "--if-needed")
	require.Equal(t, 1, status, stderr)
	require.NotContains(t, stderr, "up to date")

	require.NoError(t, os.Remove(filepath.Join(dir, "server-1.pem")))
	status, _, stderr = run("", "cert", "--dir", dir, "--if-needed")
	require.Zero(t, status, "a copy of the CA is no obstacle: %s", stderr)
}

// removeKey leaves only the certificate in a file.
func removeKey(t *testing.T, file string) {
	t.Helper()
	text := readFile(t, file)
	block, _ := pem.Decode([]byte(text[strings.Index(text, "-----BEGIN CERT"):]))
	require.NoError(t, os.WriteFile(file, pem.EncodeToMemory(block), 0o600))
}

func TestCertFailsWithoutWhatWasAskedFor(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("nodes.txt", []byte("1 10.0.0.1 1 2 3\n"), 0o600))
	expect := func(flags string, want int) {
		t.Helper()
		status, _, stderr := run("", strings.Fields("cert "+flags)...)
		require.Equal(t, want, status, stderr)
		require.Equal(t, want == 0, strings.Contains(stderr, "valid until"), stderr)
	}
	expect("--nodes nodes.txt --client alice,bob", 0)
	removeKey(t, "tls/alice.pem")
	expect("--client alice", 1)
	expect("--client bob", 0)

	removeKey(t, "tls/server-1.pem")
	expect("--client bob", 0)
	expect("--client bob --host balancer.test", 1)
	expect("--client=", 1)
	expect("--client bob --names-from tls --dir other", 1)
	expect("--names-from tls --dir new", 1)
	require.NoFileExists(t, "new/server-1.pem", "it would be only for localhost")
	expect("--names-from tls --dir new --nodes nodes.txt", 0)
}

func TestCertWarnsOfAnAuthorityThatExpiresFirst(t *testing.T) {
	for flags, warns := range map[string]bool{
		"--days 3650":             false,
		"--days 3660":             true,
		"--days 3660 --if-needed": true,
	} {
		dir := t.TempDir()
		status, _, stderr := run("", append(strings.Fields("cert "+flags), "--dir", dir)...)
		require.Zero(t, status, stderr)
		require.Equal(t, warns, strings.Contains(stderr, "warning: the authority is only valid until"), flags)
		require.Equal(t, warns, strings.Contains(stderr, "before that day, create a new one"), "a new one would not help now")
		require.Equal(t, warns, certificates.OutliveAuthority(dir), "the lifetime stays")
	}
}

func TestCertPrintsJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	expect := func(flags string, wantStatus int, want string) {
		t.Helper()
		status, stdout, stderr := run("", strings.Fields("cert -o json --dir . "+flags)...)
		require.Equal(t, wantStatus, status, stderr)
		require.JSONEq(t, want, regexp.MustCompile(`2\d{3}-[\d-]+T[\d:]+Z`).ReplaceAllString(stdout, "TIME"))
	}
	result := func(created bool, skipped string, made ...string) string {
		for i, entry := range made {
			file, reason, _ := strings.Cut(entry, " ")
			made[i] = fmt.Sprintf(`{"file": %q, "reason": %q, "valid_until": "TIME"}`, file, reason)
		}
		return fmt.Sprintf(`{"authority": {"file": "ca.pem", "created": %t, "valid_until": "TIME"},
			"certificates": [%s], "skipped": [%s]}`, created, strings.Join(made, ","), skipped)
	}
	expect("", 0, result(true, "", "server-1.pem requested", "client.pem requested"))
	expect("--if-needed", 0, result(false, ""))
	require.NoError(t, certificates.Make(".", time.Minute, []certificates.Request{{File: "client.pem", Name: "client"}}))
	expect("--if-needed --host lb --client anna", 0,
		result(false, "", "anna.pem missing", "client.pem expiring", "server-1.pem lacks_name"))
	removeKey(t, "client.pem")
	expect("--if-needed", 1, result(false, `"client.pem"`))

	require.NoError(t, os.WriteFile("nodes.txt", []byte("1 10.0.0.1 1 2 3\n"), 0o600))
	expect("--foreign --nodes nodes.txt", 0, `{"foreign": [{"file": "server-1.pem", "names": ["lb"]}]}`)
}

// Released Ansible collections run today's program, and their certificates.sh matches these lines.
func TestCertKeepsTheSentencesThatPlaybooksParse(t *testing.T) {
	dir := t.TempDir()
	cert := func(flags string) (stdout, stderr string) {
		t.Helper()
		status, stdout, stderr := run("", append(strings.Fields("cert "+flags), "--dir", dir)...)
		require.Zero(t, status, stderr)
		return strings.ReplaceAll(stdout, dir+string(filepath.Separator), ""), stderr
	}
	stdout, stderr := cert("--client=admin --if-needed=True")
	require.Equal(t, "server-1.pem\nadmin.pem\nca.pem\n", stdout)
	require.Regexp(t, `(?m)^made admin\.pem, because it was missing$`, stderr)

	require.NoError(t, certificates.Make(dir, time.Minute, []certificates.Request{{File: "admin.pem", Name: "admin"}}))
	stdout, stderr = cert("--client= --if-needed=True --host lb")
	require.Equal(t, "admin.pem\nserver-1.pem\n", stdout)
	require.Regexp(t, `(?m)^made admin\.pem, because it was only valid until [\d-]+$`, stderr)
	require.Regexp(t, `(?m)^made server-1\.pem, because it was not valid for lb$`, stderr)

	stdout, stderr = cert("--client= --if-needed=False")
	require.Equal(t, "admin.pem\nserver-1.pem\nca.pem\n", stdout)
	require.Regexp(t, `(?m)^valid until `, stderr)
	require.NotRegexp(t, `(?m)^made `, stderr)
}
