package operating

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// background runs the program until the test ends.
func background(t *testing.T, args ...string) (log func() string) {
	t.Helper()
	return backgroundAt(t, nil, args...)
}

// backgroundAt is background with a command that enters a machine.
func backgroundAt(t *testing.T, enter []string, args ...string) (log func() string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "log")
	command := slices.Concat(enter, []string{processes.Binary}, args)
	p, err := process.Start(exec.Command(command[0], command[1:]...), file)
	require.NoError(t, err)
	log = func() string {
		all, _ := os.ReadFile(file) // it may not exist yet
		return string(all)
	}
	t.Cleanup(func() {
		if p.Kill(); t.Failed() {
			t.Logf("%s:\n%s", args[0], p.LogTail())
		}
	})
	return log
}

// TestBackupTakesNoMembersPlace: a server that is down gets its ports back, and the next one its number.
func TestBackupTakesNoMembersPlace(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	s.Servers[0].Kill()
	s.AwaitLeader()
	log := background(t, "backup", "create", "--continuous", s.backups, strings.Join(s.Addresses(), ","))
	processes.Eventually(t, "there is a backup", func() bool { return strings.Contains(log(), "up to") })
	s.StartAll()
	log = background(t, "serve", "--join", s.Addresses()[1], "--data", filepath.Join(s.dir, "joined"))
	processes.Eventually(t, "the new server serves", func() bool { return strings.Contains(log(), "serving clients") })
	if !strings.Contains(log(), `"id":4,`) {
		t.Error("the new server is not number 4")
	}
}

// TestBackupsTellDeploymentTools covers what the Ansible collection reads: that a service has reached the cluster,
// which it says only once, and the zxid that a restore would begin with.
func TestBackupsTellDeploymentTools(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	log := background(t, "backup", "create", "--every", "100ms", s.backups, s.Addresses()[0])
	processes.Eventually(t, "there are three backups", func() bool { return strings.Count(log(), "up to") >= 3 })
	require.Equal(t, 1, strings.Count(log(), "reading from the cluster"))

	first := regexp.MustCompile(`(\S+)  \d+ nodes.* up to (0x[0-9a-f]+)`).FindStringSubmatch(log())
	preview, err := processes.Run("backup", "restore", "--dry-run", "--data", t.TempDir(), "--id", "1", "-o", "json", first[1])
	require.NoError(t, err)
	require.Contains(t, preview, `"zxid":"`+first[2]+`"`)
}

// TestBackupAtLocalhostOfFollower: the leader is on another machine.
func TestBackupAtLocalhostOfFollower(t *testing.T) {
	t.Parallel()
	m := newMachines(t, 3)
	m.zooCfg()
	var follower int
	processes.Eventually(t, "a server follows", func() bool {
		follower = 1 + slices.IndexFunc(m.hosts, func(host string) bool { return processes.Status(host+":2181", "Mode") == "follower" })
		return follower > 0
	})
	processes.Must(t, append(m.Enter(follower), processes.Binary, "backup", "create", t.TempDir(), "localhost:2181")...)
}

// TestBackupWithKeyStores: the servers of a zoo.cfg accept only TLS, with certificates.
func TestBackupWithKeyStores(t *testing.T) {
	t.Parallel()
	dir, ports := t.TempDir(), processes.FreePorts(t, 9)
	write := func(name, text string) string {
		processes.Must(t, "mkdir", "-p", filepath.Dir(filepath.Join(dir, name)))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	processes.Must(t, processes.Binary, "cert", "--nodes", write("nodes", "1 127.0.0.1 3888 2888 2181\n"), "--dir", dir+"/tls")
	processes.Must(t, processes.NeedProgram(t, "openssl"), "pkcs12", "-export", "-in", dir+"/tls/server-1.pem", "-out", dir+"/own.p12", "-passout", "pass:changeit")
	text := "tickTime=2000\ninitLimit=10\nsyncLimit=5\nsslQuorum=true\nssl.clientAuth=need\n" +
		"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
	for _, use := range []string{"ssl", "ssl.quorum"} {
		text += fmt.Sprintf("%[1]s.keyStore.location=%[2]s/own.p12\n%[1]s.keyStore.password=changeit\n%[1]s.trustStore.location=%[2]s/tls/ca.pem\n", use, dir)
	}
	for id := 1; id <= 3; id++ {
		text += fmt.Sprintf("server.%d=127.0.0.1:%d:%d\n", id, ports[2+id], ports[5+id])
	}
	for id := 1; id <= 3; id++ {
		write(fmt.Sprintf("%d/myid", id), fmt.Sprint(id))
		background(t, "serve", "--zoocfg", write(fmt.Sprintf("%d.cfg", id), fmt.Sprintf("%sdataDir=%s/%d\nsecureClientPort=%d\n", text, dir, id, ports[id-1])))
	}
	address, keys := fmt.Sprint("127.0.0.1:", ports[0]), []string{"--ca", dir + "/tls/ca.pem", "--cert", dir + "/tls/client.pem"}
	processes.Eventually(t, "the cluster serves", func() bool {
		_, err := processes.Run(append(keys, "--server", address, "ls", "/")...)
		return err == nil
	})
	create := []string{processes.Binary, "backup", "create", "--zoocfg", dir + "/1.cfg", dir + "/backups", address}
	processes.Must(t, create...)
	processes.Must(t, append(create, keys...)...)
}

// TestBackupOutlivesItsCluster: the cluster of a continuous backup is lost, and an empty one answers at its addresses.
func TestBackupOutlivesItsCluster(t *testing.T) {
	t.Parallel()
	site := newSite(t, 1)
	site.runCommand("create", "/kept")
	log := background(t, "backup", "create", "--continuous", "--every", "2s", "--keep", "2", site.backups, site.Addresses()[0])
	// linesWith waits for a message, and returns the names of the backups.
	linesWith := func(text string) (names []string) {
		t.Helper()
		processes.Within(t, 2*time.Minute, "the backup says "+text, func() bool { return strings.Contains(log(), text) })
		names, _ = filepath.Glob(site.backups + "/2*")
		return names
	}
	linesWith("up to")
	site.run("backup", "list", "--max-age", "1h", site.backups)
	site.wipeServers(site.Servers...)
	good := linesWith("not current")
	if out, err := processes.Run("backup", "list", "--max-age", "1s", site.backups); err == nil {
		t.Errorf("a backup is current without its cluster: %s", out)
	}
	site.StartAll()
	if names := linesWith("another cluster"); !slices.Contains(names, good[len(good)-1]) ||
		strings.Count(site.run("backup", "show", site.backups), "/kept") != 1 {
		t.Fatalf("the backups were %v, and are %v", good, names)
	}
	if out, err := processes.Run("backup", "restore", "--at", time.Now().Format(time.RFC3339), site.backups,
		site.Addresses()[0]); err == nil {
		t.Errorf("there is a state of the time without a cluster: %s", out)
	}
	site.runCommand("backup", "restore", site.backups)
	site.runCommand("create", "/later")
	processes.Eventually(t, "the restored cluster has a backup", func() bool {
		out, _ := processes.Run("backup", "show", site.backups)
		return strings.Contains(out, "/kept") && strings.Contains(out, "/later")
	})
}

// TestPathIsRestoredWhateverItsACLs: the operator does not know the application's password.
func TestPathIsRestoredWhateverItsACLs(t *testing.T) {
	t.Parallel()
	site := newSite(t, 1)
	session := site.Connect(t)
	require.NoError(t, session.AddAuth(t.Context(), "digest", []byte("app:secret")))
	for _, path := range []string{"/app", "/app/key"} {
		_, err := session.Create(t.Context(), path, []byte("good"), client.CreateOptions{ACL: client.CreatorACL()})
		require.NoError(t, err)
	}
	before := site.now()
	require.NoError(t, session.Delete(t.Context(), "/app/key", client.AnyVersion))
	restore := []string{"backup", "restore", "--path", "/app", "--at", before, site.Servers[0].Data}
	for _, flag := range []string{"--dry-run", "--dry-run=false"} {
		if _, found, err := session.Exists(t.Context(), "/app/key"); found || err != nil {
			t.Fatalf("before a restore with %s: %v, %v", flag, found, err)
		}
		if out := site.runCommand(append(restore, flag)...); !strings.Contains(out, "create 1") && !strings.Contains(out, "1 created") {
			t.Errorf("%s: %s", flag, out)
		}
	}
	if data, _, err := session.Get(t.Context(), "/app/key"); string(data) != "good" {
		t.Errorf("the application reads %q, %v", data, err)
	}
	if _, _, err := site.Connect(t).Get(t.Context(), "/app/key"); !errors.Is(err, client.ErrNoAuth) {
		t.Errorf("another client: %v", err)
	}
}

// TestRestoreMustFit: a tree that is too large for the cluster is refused before anything is deleted.
func TestRestoreMustFit(t *testing.T) {
	t.Parallel()
	large := newSite(t, 1)
	k := large.Connect(t)
	for range 4 {
		_, err := k.Create(t.Context(), "/n", make([]byte, 500_000), client.CreateOptions{Mode: client.ModePersistentSequential})
		require.NoError(t, err)
	}
	small := processes.NewWith(t, 1, "tree_bytes_max = 1000000\n")
	small.StartAll()
	large.run("create", "--server", small.Addresses()[0], "/precious")
	for _, flag := range []string{"--dry-run", "--dry-run=false"} {
		_, err := processes.Run("backup", "restore", "--replace", flag, large.Servers[0].Data, small.Addresses()[0])
		if err == nil || !strings.Contains(err.Error(), "tree_bytes_max") {
			t.Errorf("%s: %v", flag, err)
		}
	}
	large.run("get", "--server", small.Addresses()[0], "/precious")
}

// TestBackupOutlivesItsAddress: the server that a continuous backup was given is lost, and another one has to accept its lease.
func TestBackupOutlivesItsAddress(t *testing.T) {
	t.Parallel()
	site := newSite(t, 3)
	given := site.Followers()[0]
	log := background(t, "backup", "create", "--continuous", site.backups, given.Client)
	processes.Eventually(t, "there is a backup", func() bool { return strings.Contains(log(), "up to") })
	others := slices.DeleteFunc(site.Addresses(), func(address string) bool { return address == given.Client })
	// A client with only that address, and a longer timeout than the backup's, shows when sessions that depend on it have expired.
	canary := processes.Connect(t, client.Options{Servers: []string{given.Client}, SessionTimeout: 15 * time.Second})
	_, err := canary.Create(t.Context(), "/doomed", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	given.Kill()
	session := processes.Connect(t, client.Options{Servers: others})
	processes.Eventually(t, "the sessions of the lost server have expired", func() bool {
		_, found, err := session.Exists(t.Context(), "/doomed")
		return err == nil && !found
	})
	if invitations, err := session.Children(t.Context(), "/zookeeper/config"); err != nil || len(invitations) == 0 {
		t.Fatalf("the backup's lease has ended with the server: %v", err)
	}
	leader := site.AwaitLeader()
	leader.Kill()
	site.Start(leader)
	site.awaitArchived(session, "/later")
}

// awaitArchived creates a znode, and waits until the folder's newest state has it.
func (s *site) awaitArchived(k *client.Client, path string) {
	s.t.Helper()
	processes.Eventually(s.t, path+" is archived", func() bool {
		_, _ = k.Create(s.t.Context(), path, nil, client.CreateOptions{}) // it may exist, or the cluster may still elect
		out, _ := processes.Run("backup", "show", s.backups)
		return strings.Contains(out, `"`+path+`"`)
	})
}

// TestBackupOutlivesItsArchive: something deletes the backup that is being written, as earlier versions do with --keep.
func TestBackupOutlivesItsArchive(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	log := background(t, "backup", "create", "--continuous", s.backups, s.Addresses()[0])
	processes.Eventually(t, "there is a backup", func() bool { return strings.Contains(log(), "up to") })
	archive := regexp.MustCompile(`(\S+)  \d+ nodes`).FindStringSubmatch(log())[1]
	processes.Must(t, "mv", archive, filepath.Join(s.dir, "deleted"))
	s.awaitArchived(s.Connect(t), "/later")
}

// A staging copy has higher zxids than its original, so its backup counts as the folder's newest.
func TestRestoreRefusesAStagingCopysBackup(t *testing.T) {
	t.Parallel()
	production, staging := processes.New(t, 1).Addresses()[0], processes.New(t, 1).Addresses()[0]
	folder := t.TempDir()
	processes.Must(t, processes.Binary, "create", "--server", production, "/app", "real")
	processes.Must(t, processes.Binary, "backup", "create", folder, production)
	own, err := filepath.Glob(filepath.Join(folder, "2*"))
	require.NoError(t, err)
	processes.Must(t, processes.Binary, "backup", "restore", folder, staging)
	processes.Must(t, processes.Binary, "set", "--server", staging, "/app", "test")
	processes.Must(t, processes.Binary, "backup", "create", folder, staging)

	for _, flag := range []string{"--path=/app", "--replace"} {
		_, err = processes.Run("backup", "restore", flag, folder, production)
		require.ErrorContains(t, err, own[0])
	}
	processes.Must(t, processes.Binary, "backup", "restore", "--path=/app", folder, staging)
	processes.Must(t, processes.Binary, "backup", "restore", "--path=/app", own[0], production)
}

// A holder that is cut off trusts its lock for its whole timeout. The test does not sit the wait out.
func TestRestoreWaitsForTheLongestSession(t *testing.T) {
	t.Parallel()
	servers, folder := processes.New(t, 1).Addresses(), t.TempDir()
	processes.Must(t, processes.Binary, "backup", "create", folder, servers[0])
	for _, timeout := range []time.Duration{35 * time.Second, 20 * time.Second} {
		holder := processes.Connect(t, client.Options{Servers: servers, SessionTimeout: timeout})
		_, err := holder.Create(t.Context(), "/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
		require.NoError(t, err)
	}
	log := background(t, "backup", "restore", "--replace", folder, servers[0])
	processes.Eventually(t, "the restore names its wait", func() bool { return strings.Contains(log(), "clients stay out") })
	require.Contains(t, log(), "clients stay out for 35s, until")
}
