package operating

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// site is a cluster with its backups and applications.
type site struct {
	*processes.Cluster
	t       *testing.T
	dir     string
	backups string
	apps    []*application
}

func newSite(t *testing.T, size int) *site {
	s := &site{t: t, dir: t.TempDir()}
	s.backups = filepath.Join(s.dir, "backups")
	specs := processes.Loopback(t, size)
	for i := range specs { // adds the flags in a file, if it exists
		specs[i].Command = []string{"sh", "-c", `exec "$@" $(cat "$0" 2>/dev/null)`, s.flagsFile(i + 1)}
	}
	s.Cluster = processes.Prepare(t, specs, "min_session_timeout = \"4s\"\n")
	s.StartAll()
	return s
}

func (s *site) flagsFile(id int) string { return filepath.Join(s.dir, fmt.Sprint("flags", id)) }

func (s *site) run(args ...string) string {
	s.t.Helper()
	out, err := processes.Run(args...)
	require.NoError(s.t, err)
	return out
}

// runCommand runs a command with the cluster's addresses.
func (s *site) runCommand(args ...string) string {
	s.t.Helper()
	return s.run(append(args, "--server", strings.Join(s.Addresses(), ","))...)
}

// wipeServers kills servers, and empties their disks.
func (s *site) wipeServers(servers ...*processes.Server) {
	s.t.Helper()
	processes.KillTogether(servers...)
	for _, lost := range servers {
		processes.Must(s.t, "rm", "-r", lost.Data)
	}
}

// copyData kills a server, and returns a copy of its data directory.
func (s *site) copyData(of *processes.Server) string {
	s.t.Helper()
	of.Kill()
	to := filepath.Join(s.t.TempDir(), "copy")
	processes.Must(s.t, "cp", "-rL", of.Data, to)
	return to
}

// rebuild follows "Start a new cluster" in docs/operate/disaster-recovery.md.
func (s *site) rebuild(from string) {
	s.t.Helper()
	var address string
	for i, port := range processes.FreePorts(s.t, len(s.Servers)) {
		address = fmt.Sprint("127.0.0.1:", port)
		require.NoError(s.t, os.WriteFile(s.flagsFile(i+1), []byte("--client-address "+address), 0o600))
		s.Start(s.Servers[i])
	}
	processes.Eventually(s.t, "the new cluster serves", func() bool { return processes.Status(address, "Mode") != "" })
	s.run("backup", "restore", from, address)
	for _, server := range s.Servers {
		server.End(time.Minute)
		processes.Must(s.t, "rm", s.flagsFile(server.ID))
	}
	s.StartAll()
}

// set changes every application's setting, and waits until they have seen it.
func (s *site) set(value string) {
	s.t.Helper()
	k := s.Connect(s.t)
	defer k.Close(s.t.Context())
	for _, a := range s.apps {
		processes.Eventually(s.t, "the setting is changed", func() bool {
			_, err := k.Set(s.t.Context(), a.root+"/data/config", []byte(value), client.AnyVersion)
			return err == nil
		})
	}
	for _, a := range s.apps {
		a.awaitValue(value)
	}
}

// now returns a time after all transactions so far, and before all later ones.
func (s *site) now() string {
	s.t.Helper()
	at, k := time.Now().Truncate(time.Millisecond), s.Connect(s.t)
	defer k.Close(s.t.Context())
	processes.Eventually(s.t, "the leader's clock has passed", func() bool { // it reads its clock only once a tick
		stat, err := k.Set(s.t.Context(), "/", nil, client.AnyVersion)
		return err == nil && stat.Mtime > at.UnixMilli()
	})
	return at.Format(time.RFC3339Nano)
}

// disasters are the rows of "What to do when". Each begins with the setting "good", and must end with it.
var disasters = []struct {
	name string
	run  func(s *site)
}{
	{"one disk is lost", func(s *site) {
		s.wipeServers(s.AwaitLeader())
		s.StartAll()
	}},
	{"one directory was copied back", func(s *site) {
		server := s.Followers()[0]
		old := s.copyData(server)
		s.StartAll()
		s.Restart(server)
		s.wipeServers(server)
		processes.Must(s.t, "mv", old, server.Data)
		s.Start(server)
		processes.Eventually(s.t, "a server names the copy", func() bool {
			return strings.Contains(s.Servers[0].ReadLog()+s.Servers[1].ReadLog()+s.Servers[2].ReadLog(), "older copy")
		})
		s.wipeServers(server)
		s.StartAll()
	}},
	{"all directories were copied back", func(s *site) {
		newest := s.copyData(s.AwaitLeader())
		s.StartAll()
		s.set("lost")
		s.wipeServers(s.Servers...)
		s.rebuild(newest)
	}},
	{"a majority is lost", func(s *site) {
		left, lost := s.AwaitLeader(), s.Followers()
		s.wipeServers(lost...)
		saved := s.copyData(left)
		s.wipeServers(left)
		s.rebuild(saved)
	}},
	{"all disks are lost", func(s *site) {
		s.runCommand("backup", "create", s.backups)
		for range 2 { // clients see later epochs than the backup has
			s.Restart(s.AwaitLeader())
		}
		s.set("lost")
		for _, a := range s.apps {
			a.awaitNextHolder()
		}
		s.wipeServers(s.Servers...)
		s.rebuild(s.backups)
	}},
	{"a subtree was deleted", func(s *site) {
		before := s.now()
		for _, a := range s.apps {
			s.runCommand("deleteall", a.root+"/data")
			a.awaitValue("nothing")
		}
		s.runCommand("backup", "restore", "--path", "/app", "--at", before, s.AwaitLeader().Data)
	}},
	{"everything must go back", func(s *site) {
		before := s.now()
		s.set("bad")
		s.runCommand("backup", "restore", "--replace", "--at", before, s.AwaitLeader().Data)
	}},
}

// TestDisasters takes applications on three libraries through all disasters, and never restarts them.
func TestDisasters(t *testing.T) {
	t.Parallel()
	python, curator := processes.NeedPython(t, "kazoo"), curatorCommand(t)
	site := newSite(t, 3)
	for _, name := range []string{"go", "kazoo", "curator"} {
		site.runCommand("create", "-p", "/app/"+name+"/data/config", "first")
	}
	site.apps = []*application{startGo(t, "/app/go", site.Addresses()),
		startProgram(t, "/app/kazoo", site.Addresses(), python, "kazoo_application.py"),
		startProgram(t, "/app/curator", site.Addresses(), curator...)}
	for i, d := range disasters {
		t.Log(time.Now().Format(time.TimeOnly), d.name)
		site.set("good")
		done, waiting, next := fmt.Sprint("done", i), fmt.Sprint("waiting", i), fmt.Sprint("next", i)
		for _, a := range site.apps {
			a.do("put "+done, "put "+done)
			a.do("put "+waiting, "put "+waiting)
			a.do("take", "took "+done)
			a.awaitNextHolder()
		}
		site.Settle()
		d.run(site)
		for _, a := range site.apps {
			a.awaitValue("good")
		}
		site.set("new")
		for _, a := range site.apps {
			a.do("put "+next, "put "+next)
			a.do("take", "took "+waiting)
			a.do("take", "took "+next)
			a.awaitNextHolder()
		}
	}
}
