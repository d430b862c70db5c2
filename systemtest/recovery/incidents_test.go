package recovery

import (
	"crypto/rand"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// specialStates have histories that no mix of disks has. A name is that of an incident, and its variant.
var specialStates = strings.Fields(`
	unmounted:idle unmounted:writes
	needless-restore:idle needless-restore:writes needless-restore:lock-idle
	replaced-tree:idle replaced-tree:writes
	second-disaster:create second-disaster:set
	foreign:writes
	reverted-pair:idle reverted-pair:writes reverted-pair:lock-idle reverted-pair:delete reverted-pair:acl reverted-pair:turned
	reverted-pair:epoch reverted-pair:epoch-delete reverted-pair:epoch-turned
	one-lost-disk:create-turned one-lost-disk:set-turned
	cleanup:writes backup-after:acl
	reused-epoch:writes reused-epoch:turned reused-epoch:idle
	overwrites:backup overwrites:volume overwrites:restored-turned overwrites:lost-turned`)

func cause(t *testing.T, name string) *world {
	kind, variant, isSpecial := strings.Cut(name, ":")
	if !isSpecial {
		return causeMix(t, name)
	}
	settings := ""
	if strings.Contains(variant, "turned") {
		settings = "snapshot_count = 100\n"
	}
	i := incident{world: newWorld(t, name, 3, settings), variant: variant, endClient: func() {}}
	i.all = i.cluster.Servers
	i.workUntil(create)
	if i.is("lock") {
		i.endClient = i.takeLock()
	}
	map[string]func(){
		"unmounted":        i.unmounted,
		"needless-restore": i.needlessRestore,
		"replaced-tree":    i.replacedTree,
		"second-disaster":  i.secondDisaster,
		"foreign":          i.foreign,
		"reverted-pair":    i.revertedPair,
		"one-lost-disk":    i.oneLostDisk,
		"reused-epoch":     i.reusedEpoch,
		"overwrites":       i.overwrites,
		"cleanup":          i.cleanup,
		"backup-after":     i.backupAfterACL,
	}[kind]()
	return i.world
}

func causeMix(t *testing.T, name string) *world {
	letters, isIdle := strings.CutSuffix(name, "-idle")
	w := newWorld(t, name, len(letters), "")
	where := func(holds func(letter rune) bool) (servers []*processes.Server) {
		for i, letter := range letters {
			if holds(letter) {
				servers = append(servers, w.cluster.Servers[i])
			}
		}
		return servers
	}
	having := func(kind rune) []*processes.Server {
		return where(func(letter rune) bool { return unicode.ToLower(letter) == kind })
	}

	var undamaged history
	var damagedRound int
	snapshot := func() { w.snapshot(having(reverted)...) }
	chooseDamage := func() { undamaged, damagedRound = w.history, w.rounds+1 }
	lag := func() { // any further ones are only restarted, or nothing could be acknowledged
		late := having(lagging)
		w.kill(late[:min(len(late), len(letters)-w.majority())]...)
	}
	events := []func(){w.backUp, snapshot, chooseDamage, lag}
	if w.seed&16 != 0 {
		events = []func(){snapshot, w.backUp, lag, chooseDamage}
	}
	for _, event := range events {
		w.work()
		event()
	}
	w.work()

	w.kill(where(func(letter rune) bool { return letter != unicode.ToUpper(intact) })...)
	w.revert(having(reverted)...)
	w.lose(slices.Concat(having(empty), having(restored))...)
	for _, s := range having(damaged) {
		w.damage(s, damagedRound, undamaged)
	}
	for _, s := range having(restored) {
		w.restore(s, w.backups)
	}
	w.withOwnDisks = slices.Concat(having(intact), having(lagging))
	w.start(where(unicode.IsUpper)...)
	w.goOnIfServed(isIdle)
	return w
}

// comebackTime is how long the applications wait for the cluster to come back by itself. Either result is a valid state.
const comebackTime = 3 * time.Second

// goOnIfServed lets the applications continue wherever they are served.
func (w *world) goOnIfServed(isIdle bool) {
	var serving []*processes.Server
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(comebackTime); len(serving) == 0; <-ticker.C {
		if len(w.running()) < w.majority() || time.Now().After(end) {
			return
		}
		serving = w.serving()
	}
	w.earlier = slices.Collect(maps.Values(w.held))
	served := w.treeAt(serving[0])
	for !maps.Equal(w.history.tree(), served) {
		require.NotEmpty(w.t, w.history, "the cluster serves a tree that never existed: %v", served)
		w.history = w.history[:len(w.history)-1]
	}
	if isIdle {
		w.writeThrough(serving)
	} else {
		w.writeThrough(serving, write{create, "/later", ""})
	}
}

// incident causes a special state.
type incident struct {
	*world
	all       []*processes.Server
	variant   string
	endClient func() // that which holds the lock
}

func (i *incident) is(word string) bool { return slices.Contains(strings.Split(i.variant, "-"), word) }

func (i *incident) lastWrite() operation {
	if i.is("set") {
		return set
	}
	return create
}

func (i *incident) killAll() {
	i.kill(i.all...)
	i.endClient()
}

func (i *incident) goOn() {
	if !i.is("idle") {
		i.write(write{create, "/app/later", ""}, write{set, "/app/hot", "later"}, write{create, "/app/last", ""})
	}
}

// turnLogOver writes until no running server's log has the present transactions, as after some hours of use.
func (i *incident) turnLogOver() {
	present := i.token
	hasPresent := func(s *processes.Server) bool {
		bases, err := wal.SegmentBaseZxids(vfs.OS{}, filepath.Join(s.Data, "log"))
		return err != nil || int64(bases[0]) <= present
	}
	for round := 0; slices.ContainsFunc(i.running(), hasPresent); round++ {
		require.Less(i.t, round, 30, "the log does not turn over")
		var writes []write
		for range 150 {
			noise := make([]byte, 8000) // compression cannot shorten it
			_, _ = rand.Read(noise)
			writes = append(writes, write{set, "/app/hot", string(noise)})
		}
		i.write(append(writes, write{set, "/app/hot", "small"})...)
	}
}

// startAnew makes a new cluster from a copy, and keeps the old data.
func (i *incident) startAnew(source string) (output string) {
	i.killAll()
	i.moveAside("saved-a", i.all...)
	output = i.restore(i.all[0], source)
	i.resume(i.held[source], i.all...)
	return output
}

// All volumes were missing, and an empty cluster has run through some elections.
func (i *incident) unmounted() {
	i.backUp()
	i.work()
	i.killAll()
	i.moveAside("saved-volume", i.all...)
	i.resume(nil, i.all...)
	i.elect()
	i.elect()
	if !i.is("idle") {
		i.write(write{create, "/app", "again"})
	}
}

// A recovery has taken the backup, although the disks had more.
func (i *incident) needlessRestore() {
	i.backUp()
	i.work()
	require.Contains(i.t, i.startAnew(i.backups), "saved-a has later writes")
	i.goOn()
}

// The backup was restored into the running cluster, whose log so has writes that its tree lacks. A stopped server has them.
func (i *incident) replacedTree() {
	i.backUp()
	i.work()
	i.kill(i.all[2])
	i.write()
	processes.Must(i.t, processes.Binary, "backup", "restore", "--replace", "--wait", "0s", i.backups, i.all[0].Client)
	i.resume(i.held[i.backups])
	i.goOn()
}

// After a correct recovery, two disks are lost.
func (i *incident) secondDisaster() {
	i.backUp()
	i.workUntil(i.lastWrite())
	require.NotContains(i.t, i.startAnew(filepath.Join(i.all[0].Data, "saved-a")), "warning")
	i.goOn()
	i.killAll()
	i.lose(i.all[:2]...)
}

// One machine has the directory of another, busier cluster.
func (i *incident) foreign() {
	i.backUp()
	i.work()
	i.snapshot(i.all[:2]...)
	i.killAll()
	i.lose(i.all...)
	i.resume(nil, i.all...)
	i.write(write{create, "/app", "foreign"}, write{create, "/app/hot", ""})
	i.elect()
	i.work()
	i.work()
	i.killAll()
	i.revert(i.all[:2]...)
}

// Two reverted servers elect a leader, and the third has more.
func (i *incident) revertedPair() {
	pair, third := i.all[:2], i.all[2]
	i.backUp()
	i.write()
	i.snapshot(pair...)
	if i.is("epoch") { // both histories get an epoch 2
		i.elect()
	}
	switch {
	case i.is("acl"):
		i.write(write{restrict, "/app/1", ""})
	case i.is("delete"):
		i.write(write{remove, "/app/1", ""})
	default:
		i.workUntil(set)
	}
	i.killAll()
	i.revert(pair...)
	i.resume(i.snapshotted, pair...)
	i.goOn()
	if i.is("lock") {
		session := i.connect(pair[0], 0)
		processes.Eventually(i.t, "the lock's session expires", func() bool {
			_, exists, err := session.Exists(i.t.Context(), lockPath)
			return err == nil && !exists
		})
	}
	if i.is("turned") {
		i.turnLogOver()
	}
	i.start(third) // it keeps its writes, even if it gets a snapshot
	processes.Eventually(i.t, "status reports the missing writes", func() bool {
		output, err := processes.Run("status", strings.Join(i.cluster.Addresses(), ","))
		return err == nil && strings.Contains(output, fmt.Sprintf("%s (critical)", diagnosis.WritesMissing))
	})
}

// All disks go back to before an election, and the backup job goes on. Only a backup has the lost epoch.
func (i *incident) reusedEpoch() {
	i.write()
	i.snapshot(i.all...)
	i.elect()
	i.workUntil(set)
	i.backUp()
	i.killAll()
	i.revert(i.all...)
	i.resume(i.snapshotted, i.all...)
	i.goOn()
	if i.is("turned") {
		i.turnLogOver()
	}
	i.backUp()
}

// Clients only overwrite one znode, so a later copy has no trace of an earlier one in its tree.
func (i *incident) overwrites() {
	overwrite := func() {
		i.rounds++
		i.write(write{set, "/app/hot", fmt.Sprint("round ", i.rounds)})
	}
	i.elect()
	overwrite()
	if i.is("volume") { // its last write is before the backup's
		i.kill(i.all[2])
		overwrite()
	}
	i.backUp()
	if i.is("restored") {
		i.startAnew(i.backups)
	}
	overwrite()
	if i.is("turned") {
		i.turnLogOver()
	}
	if i.is("backup") {
		i.backUp()
	}
	i.killAll()
	i.lose(i.all[:2]...)
}

// This is the commonest incident, in a cluster whose log no longer reaches back to the backup.
func (i *incident) oneLostDisk() {
	i.elect()
	i.workUntil(i.lastWrite())
	i.backUp()
	i.work()
	i.turnLogOver()
	i.kill(i.all[0])
	i.lose(i.all[0])
	i.withOwnDisks = i.all[1:]
}

// The newest copy has the fewest znodes.
func (i *incident) cleanup() {
	i.work()
	i.backUp()
	i.write(write{remove, "/app/1", ""}, write{remove, "/app/2", ""})
	i.killAll()
	i.lose(i.all[:2]...)
}

// Only the backup has a change of an ACL, which its tree does not date. All disks are reverted, and get later writes.
func (i *incident) backupAfterACL() {
	i.snapshot(i.all...)
	i.write(write{restrict, "/app/1", ""})
	i.backUp()
	i.killAll()
	i.revert(i.all...)
	i.resume(i.snapshotted, i.all...)
	i.goOn()
}
