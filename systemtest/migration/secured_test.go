package migration

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

const quorumUsers = `
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_learner="secret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="learner" password="secret"; };
`

// TestSecuredEnsemble migrates an ensemble whose servers use TLS and log in to each other. It first copies the data
// from a follower that accepts observers.
func TestSecuredEnsemble(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	tls, dir := t.TempDir(), t.TempDir()
	request := certificates.Request{File: "server.pem", Name: "server", Hosts: []string{"127.0.0.1", "localhost"}}
	require.NoError(t, certificates.Make(tls, time.Hour, []certificates.Request{request}))
	cert, ca := filepath.Join(tls, "server.pem"), filepath.Join(tls, certificates.AuthorityFile)
	c := compatibility.Configuration{JAAS: quorumUsers,
		Lines: "initLimit=20\nsyncLimit=10\nreconfigEnabled=true\nsslQuorum=true\n" +
			"ssl.quorum.keyStore.location=" + cert + "\nssl.quorum.trustStore.location=" + ca + "\n" +
			"quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n"}
	old, err := compatibility.StartZooKeepers(dir, processes.FreePorts(t, compatibility.EnsemblePorts), c)
	t.Cleanup(func() { kill(old) })
	require.NoError(t, err)
	session := connect(t, addresses(old)...)
	change(t, rand.New(rand.NewPCG(7, 7)), session, 300)
	port := serveObservers(t, dir, old)

	new := newCluster(t)
	from, to := strings.Join(addresses(old), ","), strings.Join(new.Addresses(), ",")
	secured := []string{"--quorum-ca", ca, "--quorum-cert", cert, "--quorum-auth", "learner:secret"}
	args := []string{"follow", "--leaders", fmt.Sprintf("127.0.0.1:%d", port), from, to}
	follow := exec.CommandContext(t.Context(), processes.Binary, append(args, secured...)...)
	var out strings.Builder
	follow.Stderr = &out
	require.NoError(t, follow.Start())
	_, err = session.Create(t.Context(), "/last", nil, client.CreateOptions{})
	require.NoError(t, err)
	copied := connect(t, new.Addresses()...)
	processes.Eventually(t, "the copy is up to date", func() bool {
		_, ok, err := copied.Exists(t.Context(), "/last")
		return err == nil && ok
	})
	output, err := processes.Run("diff", "--auth", "digest:"+compatibility.SuperPassword, "--numbers", from, to)
	if err != nil {
		t.Errorf("diff: %v\n%s", err, output)
	}
	_ = follow.Process.Signal(os.Interrupt)
	if err := follow.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	before := migrationState(t, session, copied)
	output, err = processes.Run(append([]string{"migrate", "--dry-run", from, to}, secured...)...)
	if err != nil || !strings.Contains(output, "ready") || strings.Contains(output, "warning") {
		t.Errorf("migrate --dry-run: %v\n%s", err, output)
	}
	require.Equal(t, before, migrationState(t, session, copied), "after migrate --dry-run")
	runMigrate(t, old, new, func() {}, secured...)
	acceptsWrites(t, copied, "/last")
}

// migrationState describes what a migration changes: the ensemble's members, and the copy's phase and tree.
func migrationState(t *testing.T, old, copied *client.Client) string {
	t.Helper()
	members, _, err := old.GetConfig(t.Context())
	require.NoError(t, err)
	status, err := copied.Mirror(t.Context(), &wire.MirrorRequest{Step: wire.MirrorStatus})
	require.NoError(t, err)
	return fmt.Sprintln(string(members), status.Phase, status.Nodes)
}

// serveObservers restarts a follower so that it accepts observers, and returns the port.
func serveObservers(t *testing.T, dir string, old []*compatibility.Server) (port int) {
	t.Helper()
	port = processes.FreePorts(t, 1)[0]
	for i, server := range old {
		if !strings.Contains(server.Word("srvr"), "Mode: follower") {
			continue
		}
		server.Kill()
		cfg, err := os.OpenFile(filepath.Join(dir, fmt.Sprint(i+1), "zoo.cfg"), os.O_APPEND|os.O_WRONLY, 0)
		require.NoError(t, err)
		_, err = fmt.Fprintf(cfg, "\nobserverMasterPort=%d\n", port)
		if err == nil {
			err = cfg.Close()
		}
		if err == nil {
			err = server.Start()
		}
		require.NoError(t, err)
		return port
	}
	t.Fatal("the ensemble has no follower")
	return 0
}
