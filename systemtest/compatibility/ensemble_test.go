package compatibility

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// startAll starts the servers that do not run, and waits until all serve.
func startAll(t *testing.T, all []*Server) {
	t.Helper()
	for _, s := range all {
		if s.Ended() {
			require.NoError(t, s.Launch())
		}
	}
	for _, s := range all {
		require.NoError(t, s.await())
	}
}

// leaderFirst moves the leader to the front.
func leaderFirst(t *testing.T, all []*Server) []*Server {
	t.Helper()
	for i, s := range all {
		if s.mode() == "leader" {
			all[0], all[i] = all[i], all[0]
			return all
		}
	}
	t.Fatal("no server leads")
	return nil
}

// TestLeaderIsKilled checks that the next leader has every acknowledged write, continues the sequence
// numbers, and expires a silent session after its timeout.
func TestLeaderIsKilled(t *testing.T) {
	t.Parallel() // it mostly waits
	all := leaderFirst(t, NewEnsemble(t, Zabkeeper, Configuration{}))
	session := connectFor(t, all[0], 20_000)
	path := createRowRoot(t, session)
	for i := range 50 {
		equal(t, "name", session.mustCreate(path+"/s-", "", wire.FlagPersistentSequential), fmt.Sprintf("%s/s-%010d", path, i))
	}
	const timeoutMs = 3000
	silent := connectFor(t, all[0], timeoutMs)
	silent.mustCreate(path+"/silent", "", wire.FlagEphemeral)
	begin := time.Now() // the session's last request was before this
	all[0].Kill()
	session.conn.Close()
	v := session.resume(all[1], all[2])
	equal(t, "name", v.mustCreate(path+"/s-", "", wire.FlagPersistentSequential), path+"/s-0000000051")
	equal(t, "children", len(v.children(path)), 52)
	processes.Eventually(t, "the silent session has expired", func() bool {
		return v.read(wire.OpExists, path+"/silent", false) == wire.ErrNoNode
	})
	if d := time.Since(begin); d < (timeoutMs-50)*time.Millisecond {
		t.Errorf("a session with a timeout of %d ms expired after %v", timeoutMs, d)
	}
	wantRefused(t, all[1], silent.session())
}

// TestMinority checks that a server without a quorum acknowledges nothing, closes existing and new
// connections, and that sessions survive.
func TestMinority(t *testing.T) {
	t.Parallel() // it mostly waits
	all := leaderFirst(t, NewEnsemble(t, Zabkeeper, Configuration{Lines: timeouts.Real}))
	for _, survivor := range []int{0, 1} { // the leader, and then a follower
		session := connectFor(t, all[survivor], 30_000)
		path := session.mustCreate("/"+fmt.Sprint(survivor), "before", 0)
		for i, s := range all {
			if i != survivor {
				s.Kill()
			}
		}
		session.send(wire.OpSetData, setRecord(path, "never answered", -1))
		session.wantClosed()
		for {
			c := dial(t, all[survivor])
			_ = c.Send(newSession().Append(nil))
			if _, err := c.ReadFrame(); ending(err) == "closed" {
				break
			}
			c.Close()
		}
		startAll(t, all)
		session = session.resume(all...)
		data, _ := session.get(path)
		if got := string(data); got != "before" && got != "never answered" {
			t.Errorf("read %q", got)
		}
		all = leaderFirst(t, all)
	}
}

// TestEnsembleRestarts kills all servers at once, and then one after another. Sessions, ephemeral nodes,
// sequence numbers and acknowledged writes survive.
func TestEnsembleRestarts(t *testing.T) {
	all := NewEnsemble(t, Zabkeeper, Configuration{})
	session := connectFor(t, all[0], MaxSessionMs)
	path := createRowRoot(t, session)
	session.mustCreate(path+"/e", "", wire.FlagEphemeral)
	for i := range 20 {
		session.mustCreate(path+"/s-", fmt.Sprint(i), wire.FlagPersistentSequential)
	}
	session.delete(path+"/s-0000000020", -1)
	before := session.stat(path)
	for _, s := range all {
		s.Kill()
	}
	startAll(t, all)
	session = session.resume(all...)
	equal(t, "Stat", session.stat(path), before)
	equal(t, "owner", session.stat(path+"/e").EphemeralOwner, session.resp.SessionID)
	equal(t, "next name", session.mustCreate(path+"/s-", "", wire.FlagPersistentSequential), path+"/s-0000000021")
	for i, s := range all {
		s.Kill()
		session.conn.Close()
		session = session.resume(all[(i+1)%3], all[(i+2)%3])
		equal(t, "a write while a server is down", session.mustCreate(path+"/s-", "", wire.FlagPersistentSequential),
			fmt.Sprintf("%s/s-%010d", path, 22+i))
		require.NoError(t, s.Start())
		session.conn.Close()
		session = session.resume(s) // once it has caught up
		equal(t, "the write on the restarted server", session.read(wire.OpExists, fmt.Sprintf("%s/s-%010d", path, 22+i),
			false), wire.OK)
	}
	equal(t, "owner", session.stat(path+"/e").EphemeralOwner, session.resp.SessionID)
}

// TestObserver checks that an observer serves reads and forwards writes, that writes do not need it, and
// that it cannot replace a voter.
func TestObserver(t *testing.T) {
	all := NewEnsemble(t, Zabkeeper, Configuration{Observers: 1})
	observer := all[2]
	equal(t, "mode", observer.mode(), "observer")
	session, other := connect(t, observer), connect(t, all[0])
	path := createRowRoot(t, session)
	session.read(wire.OpGetData, path, true)
	other.do(wire.OpSync, pathRecord(path))
	equal(t, "a write by a voter", other.set(path, "voter", 0), wire.OK)
	session.do(wire.OpSync, pathRecord(path))
	data, _ := session.get(path)
	equal(t, "read", string(data), "voter")
	equal(t, "events", session.received, []string{"DataChanged " + path})
	equal(t, "a write by the observer", session.set(path, "observer", 1), wire.OK)
	observer.Kill()
	equal(t, "a write without the observer", other.set(path, "without", 2), wire.OK)
	require.NoError(t, observer.Start())
	session = session.resume(observer)
	session.do(wire.OpSync, pathRecord(path))
	data, _ = session.get(path)
	equal(t, "read after its return", string(data), "without")
	all[1].Kill()
	session.send(wire.OpSetData, setRecord(path, "never answered", -1))
	session.wantClosed()
}

// TestConfigurationNode checks what /zookeeper/config says about an ensemble.
func TestConfigurationNode(t *testing.T) {
	all := NewEnsemble(t, Zabkeeper, Configuration{})
	for _, s := range all {
		data, _ := connect(t, s).get("/zookeeper/config")
		lines := strings.Split(string(data), "\n")
		if len(lines) != EnsembleSize+1 || !strings.HasPrefix(lines[EnsembleSize], "version=") {
			t.Fatalf("got %q", data)
		}
		for i, line := range lines[:EnsembleSize] {
			if server, err := wire.ParseEnsembleServer(line); err != nil || int(server.Number) != i+1 ||
				server.ClientAddress() != all[i].Address {
				t.Errorf("line %q: %+v, %v", line, server, err)
			}
		}
	}
}
