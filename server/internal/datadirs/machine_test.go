package datadirs

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// machine does to real files what a server and its operator do.
type machine struct {
	t        *testing.T
	root     string
	settings Settings
	crashes  bool // every run ends with a crash
	follows  bool // another server leads, so a restart need not begin an epoch
	clockMs  int64

	// Of the running server:
	found LogLocation
	disk  *disk.Disk
	state *replica.State
	end   func(clean bool)
}

func newMachine(t *testing.T) *machine {
	root := resolveSymlinks(t.TempDir())
	return &machine{t: t, root: root, settings: Settings{Server: 1, Data: root + "/data", LogDir: root + "/txn", ZooCfg: true}}
}

// do carries out the steps of a chore; testdata/verdicts.txt explains them.
func (m *machine) do(steps string) {
	for step := range strings.SplitSeq(steps, "; ") {
		verb, argument, _ := strings.Cut(step, " ")
		switch verb {
		case "run":
			m.do("start; write " + argument + "; end")
		case "start":
			require.NoError(m.t, m.open())
			require.NoError(m.t, StampNewStart(m.settings.Data))
			if !m.follows || m.state.Zxid == 0 {
				m.beginEpoch()
			}
		case "fail":
			require.NoError(m.t, m.open())
			m.end(false)
		case "end":
			m.end(!m.crashes)
		case "stop":
			m.end(true)
		case "elect":
			m.beginEpoch()
		case "write":
			m.create("/" + argument)
		case "load":
			for range 60 {
				m.create("/zookeeper")
			}
		case "snapshot":
			m.snapshot()
		case "dataDir":
			m.settings.Data = filepath.Join(m.root, argument)
		case "dataLogDir":
			m.settings.LogDir = ""
			if argument != "none" {
				m.settings.LogDir = filepath.Join(m.root, argument)
			}
		default:
			require.NoError(m.t, m.shell(step))
		}
	}
}

func (m *machine) shell(command string) error {
	sh := exec.Command("sh", "-c", command)
	sh.Dir = m.root
	if out, err := sh.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, out)
	}
	return nil
}

// open is a start up to the point where the server opens its ports.
func (m *machine) open() error {
	found, lock, err := LockAndLinkLog(m.settings)
	if err != nil {
		return err
	}
	unlock := func() error { return nil }
	if lock != nil {
		unlock = lock.Close
	}
	incarnation := [16]byte{1}
	if _, err := (vfs.OS{}).Stat(m.settings.Data + "/identity"); err == nil {
		_, _ = rand.Read(incarnation[:]) // it only names the start
	}
	d, state, recovered, _, err := disk.Open(disk.Options{
		FS:            vfs.OS{},
		Dir:           m.settings.Data,
		Server:        1,
		Incarnation:   incarnation,
		SegmentBytes:  4096,
		SnapshotsKept: 2,
	})
	if err != nil {
		return errors.Join(err, unlock())
	}
	for _, r := range recovered.Tail {
		state.Apply(r, nil)
	}
	m.found, m.disk, m.state = found, d, state
	m.end = func(clean bool) { require.NoError(m.t, errors.Join(d.Close(clean), unlock())) }
	return nil
}

func (m *machine) execute(op zab.PersistOp) {
	_, err := m.disk.Persist([]zab.PersistOp{op}, func(*zab.PersistOp) {})
	require.NoError(m.t, err)
}

func (m *machine) commit(z zxid.Zxid, kind record.Kind, body []byte) {
	r := record.View(record.Append(nil, m.state.Chain, z, kind, body))
	m.execute(zab.PersistOp{Kind: zab.PersistAppend, Records: []record.Record{r}, Committed: z})
	m.state.Apply(r, nil)
}

func (m *machine) beginEpoch() {
	members := []zab.Member{{ID: 1, Voter: true, Incarnation: zab.Incarnation{1}}}
	if m.follows {
		members = append(members, zab.Member{ID: 2, Voter: true, Incarnation: zab.Incarnation{2}})
	}
	epoch := m.state.Zxid.Epoch() + 1
	m.execute(zab.PersistOp{Kind: zab.PersistPromise, Epoch: epoch, To: members[len(members)-1].ID})
	var founding []byte
	if epoch == 1 {
		founding = zab.AppendConfiguration(nil, &zab.Configuration{Cluster: [16]byte{7}, Members: members})
	}
	m.commit(zxid.New(epoch, 0), record.Epoch, founding)
}

func (m *machine) create(path string) {
	m.clockMs += 1000
	request := wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(31))}
	txn := tree.Transaction{Op: tree.OpCreate, TimeMs: m.clockMs, Body: request.Append(nil)}
	m.commit(m.state.Zxid+1, record.Transaction, tree.AppendTransaction(nil, &txn))
}

func (m *machine) snapshot() {
	_, err := m.disk.WriteSnapshot(m.state, func() bool { return false })
	require.NoError(m.t, err)
	m.disk.RequestPurge()
	_, _, err = m.disk.PurgeIfRequested()
	require.NoError(m.t, err)
}

// writes returns the names of the znodes that the step "write" has created.
func (m *machine) writes() (names []string) {
	for n := range m.state.Tree.MirrorNodes {
		if name := strings.TrimPrefix(string(n.Path), "/"); name != "" && !strings.HasPrefix(name, "zookeeper") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
