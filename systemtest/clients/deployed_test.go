//go:build linux

package clients

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const newestCurator = "org.apache.curator:curator-framework:5.9.0"

// deployed is an application that creates an ephemeral znode for each line of input.
type deployed struct {
	chroot string
	cmd    *exec.Cmd
	in     io.Writer
	out    *bufio.Scanner
}

// startBalancer returns the address of a load balancer for servers with a zoo.cfg.
func startBalancer(t *testing.T, host string, servers []*compatibility.Server) string {
	t.Helper()
	dir := t.TempDir()
	table := ""
	for i, s := range servers {
		host, port, _ := strings.Cut(s.Address, ":")
		table += fmt.Sprintf("%d %s 1 2 %s\n", i+1, host, port)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "nodes.txt"), []byte(table), 0o600))
	ports := processes.FreePorts(t, 2)
	address := fmt.Sprintf("%s:%d", host, ports[0])
	balancer, err := process.Start(exec.Command(processes.Binary, "balance", "--nodes", filepath.Join(dir, "nodes.txt"), "--listen", address,
		"--status", fmt.Sprint("127.0.0.1:", ports[1])), filepath.Join(dir, "log"))
	require.NoError(t, err)
	t.Cleanup(func() { balancer.Kill() })
	return address
}

// deployedPrograms returns the commands of the applications, by their chroots.
func deployedPrograms(t *testing.T) map[string][]string {
	t.Helper()
	debian := compile(t, "CuratorDeployed.java")
	_, err := exec.LookPath("mvn")
	processes.Need(t, "Maven", err == nil)
	newest := processes.Prepared(t, "../maven_jars.sh", newestCurator)
	curator := func(jars string) []string { return append([]string{"java"}, java(jars, "CuratorDeployed")...) }
	return map[string][]string{
		"/curator-of-debian": curator(debian),
		"/curator-newest":    curator(newest + ":" + debian),
		"/kazoo":             {processes.NeedPython(t, "kazoo"), "kazoo_deployed.py"},
	}
}

// TestDeployedApplications: applications on another machine, with a chroot, reach only a load balancer of servers with classic lines.
// They keep their chroot and the balancer's address through two rolling restarts and an expired session.
func TestDeployedApplications(t *testing.T) {
	t.Parallel()
	network.Need(t)
	programs := deployedPrograms(t)
	space := network.NewNamespaces(t, 1, false)
	servers := compatibility.NewEnsemble(t, compatibility.Zabkeeper, compatibility.Configuration{Places: compatibility.SamePorts})
	balancer := startBalancer(t, space.ClientHost(), servers)
	session := processes.Connect(t, client.Options{Servers: []string{servers[0].Address, servers[1].Address, servers[2].Address},
		SessionTimeout: 30 * time.Second})
	var all []deployed
	for chroot, program := range programs {
		_, err := session.Create(t.Context(), chroot, nil, client.CreateOptions{})
		require.NoError(t, err)
		args := slices.Concat(space.Enter(1), program, []string{balancer + chroot})
		cmd := command(t, args[0], args[1:]...)
		in, out := processes.Pipes(t, cmd)
		t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
		all = append(all, deployed{chroot, cmd, in, bufio.NewScanner(out)})
	}
	work := func(path string) {
		for _, a := range all {
			if _, err := fmt.Fprintln(a.in, path); err != nil || !a.out.Scan() || a.out.Text() != "created "+path {
				t.Fatalf("%s cannot create %s: %v, %q", a.chroot, path, err, a.out.Text())
			}
			writes.Sync(t, session)
			_, _, err := session.Get(t.Context(), a.chroot+path)
			require.NoError(t, err)
		}
	}
	work("/at-first")
	for round := range 2 {
		for _, s := range servers {
			s.End(10 * time.Second)
			require.NoError(t, s.Start())
		}
		work(fmt.Sprint("/after-restart-", round))
	}
	expire(t, session, all, "/after-restart-1")
	work("/after-expiry")
}

// expire stops the applications until their ephemeral znodes at a path are gone.
func expire(t *testing.T, k *client.Client, all []deployed, path string) {
	t.Helper()
	for _, a := range all {
		require.NoError(t, a.cmd.Process.Signal(syscall.SIGSTOP))
	}
	for _, a := range all {
		processes.Eventually(t, "the session of "+a.chroot+" expires", func() bool {
			_, _, err := k.Get(t.Context(), a.chroot+path)
			return errors.Is(err, client.ErrNoNode)
		})
		require.NoError(t, a.cmd.Process.Signal(syscall.SIGCONT))
	}
}
