package migration

import (
	"path/filepath"
	"testing"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/watching"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// Each of these tests changes the tree without events, while a watcher is disconnected and keeps its session.

// resyncsAndReplays checks that the watcher is told to read everything again, and that it gets missed events from then on.
func resyncsAndReplays(t *testing.T, w *watching.Watcher, server string) {
	t.Helper()
	session := w.SessionID()
	w.Return(server)
	w.Expect(client.EventResync, "/app")
	w.Leave()
	watching.Create(t, server, "/app/later")
	w.Return(server)
	w.Expect(client.EventCreated, "/app/later")
	if w.SessionID() != session {
		t.Error("the session has ended, so the server had no choice")
	}
}

func TestWatchAcrossARestore(t *testing.T) {
	t.Parallel()
	server, folder := processes.New(t, 1).Servers[0], t.TempDir()
	watching.Create(t, server.Client, "/app")
	w := watching.Start(t, server.Client, "/app")
	processes.Must(t, processes.Binary, "backup", "create", folder, server.Client)
	watching.Create(t, server.Client, "/app/undone")
	w.Expect(client.EventCreated, "/app/undone")
	w.Leave()
	processes.Must(t, processes.Binary, "backup", "restore", "--replace", "--sessions", folder, server.Client)
	resyncsAndReplays(t, w, server.Client)
}

// The server begins a new epoch, so its zxid is above the client's, although it lacks what the client has seen.
func TestWatchAcrossARolledBackDisk(t *testing.T) {
	t.Parallel()
	cluster := processes.New(t, 1)
	server, copied := cluster.Servers[0], filepath.Join(t.TempDir(), "copy")
	watching.Create(t, server.Client, "/app")
	w := watching.Start(t, server.Client, "/app")
	processes.Must(t, "cp", "-rL", server.Data, copied)
	watching.Create(t, server.Client, "/app/undone")
	w.Expect(client.EventCreated, "/app/undone")
	w.Leave()
	server.Kill()
	processes.Must(t, "rm", "-r", server.Data)
	processes.Must(t, "mv", copied, server.Data)
	cluster.StartAll()
	resyncsAndReplays(t, w, server.Client)
}

func TestWatchAcrossAMigration(t *testing.T) {
	t.Parallel()
	old, new := newEnsemble(t, ""), processes.NewWith(t, 1, clusterSettings)
	watching.Create(t, old[0].Address, "/app")
	w := watching.Start(t, old[0].Address, "/app")
	w.Leave()
	w.Return(old[1].Address)
	w.Expect(client.EventResync, "/app") // ZooKeeper ignores the request for missed events
	w.Leave()
	watching.Create(t, old[0].Address, "/app/missed")
	runMigrate(t, old, new, func() {})
	resyncsAndReplays(t, w, new.Servers[0].Client)
}
