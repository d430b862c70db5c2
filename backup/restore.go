package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Restore reads the state to restore, and refuses a restore that would do harm. It restores a subtree itself. A whole
// tree is replaced by a migration.Copier, which gets the state through Fill.
type Restore struct {
	Source string // an address, as for Read
	// Until or UpTo selects an earlier state than the newest.
	Until time.Time
	UpTo  zxid.Zxid
	// Salvaged is nil, unless Source is a damaged data directory of which to restore what can be saved. It gets the loss.
	Salvaged func(*Loss) error
	DryRun   bool
	Report   func(text string) // gets warnings and notes, for people
}

// Target is a running cluster that a restore changes.
type Target struct {
	Cluster remote.Cluster
	Servers []string
	Asker   remote.Asker
	Dial    func(context.Context) (*client.Client, error) // connects as an operator
}

// Read returns the state to restore. It gives up if memory runs short, and the process must then exit; see
// ReadUntilShort.
func (r *Restore) Read(ctx context.Context) (Loaded, error) {
	state, err := ReadUntilShort(resources.Shortage(), func() (Loaded, error) { return r.read(ctx) })
	if errors.Is(err, errMemoryShort) {
		err = fmt.Errorf("nothing was changed: %w", err)
	}
	if err != nil {
		return state, err
	}
	return state, state.Complete()
}

func (r *Restore) read(ctx context.Context) (Loaded, error) {
	if r.UpTo != 0 {
		return ReadUpTo(ctx, r.Source, r.UpTo, r.Report)
	}
	if r.Salvaged == nil {
		state, err := ReadBest(ctx, r.Source, r.Until, r.Report)
		if IsDamaged(err) && IsState(r.Source) {
			err = fmt.Errorf("%w; --salvage restores everything before the damage", err)
		}
		return state, err
	}
	state, loss, err := Salvage(r.Source)
	if err == nil {
		err = r.Salvaged(loss)
	}
	return state, err
}

// CheckCluster returns an error if the state must not replace the tree of a cluster. Its servers may still be starting.
func (r *Restore) CheckCluster(ctx context.Context, state Loaded, to Target) error {
	if err := checkChoice(ctx, state, to); err != nil {
		return err
	}
	members := to.askMembers(ctx)
	r.warnOfFormat(state, members)
	if state.ArchivedCluster() != "" {
		zk, err := to.Dial(ctx)
		if err != nil {
			return err
		}
		err = r.checkNotPresent(ctx, state, to, zk.Server())
		remote.Close(zk)
		if err != nil {
			return err
		}
	}
	return checkCapacity(ctx, members, state.Tree.Bytes())
}

// CheckServer returns an error unless this machine, and a server with this limit, can hold the state's tree. It is
// for a restore into a data directory.
func (r *Restore) CheckServer(state Loaded, treeBytesMax int64) error {
	if state.Tree.Format3() {
		r.Report(format3StaysOff)
	}
	if err := checkTreeLimit(state.Tree.Bytes(), treeBytesMax, "this server"); err != nil {
		return err
	}
	if checkSharedMemory(state.Tree.Bytes(), 1, resources.SharedMemory()) != nil {
		return fmt.Errorf("the restore holds the backup's tree of %s twice, and this machine lacks the memory for that; "+
			"run it on a larger machine, and copy the directory here", wording.ByteText(state.Tree.Bytes()))
	}
	return nil
}

// CheckHasNoBackups refuses to fill a folder of backups, because 'backup create' and 'backup list' would no longer accept
// it. The mistake is natural: in 'backup create', --data names the source.
func CheckHasNoBackups(data string) error {
	entries, _ := os.ReadDir(data) // the plan reports why it cannot be read
	for _, entry := range entries {
		if entry.IsDir() && IsName(entry.Name()) {
			return fmt.Errorf("nothing was restored, because %s has backups, such as %s. --data names the directory to fill, "+
				"and the argument names the source. If that is the right directory, move the backups into a folder of their own",
				data, entry.Name())
		}
	}
	return nil
}

// warnOfFormat reports if the backup uses data format 3, and the cluster has that format turned off. The restore does not
// turn it on: that cannot be undone, so the operator must decide.
func (r *Restore) warnOfFormat(state Loaded, members []*remote.Self) {
	if state.Tree.Format3() && len(members) > 0 && members[0].Format == 0 {
		r.Report(format3StaysOff)
	}
}

const format3StaysOff = "the backup has data format 3, which is off in this cluster and stays off; " +
	"if ClickHouse needs it, run 'zabkeeper node format 3'"

// checkNotPresent refuses the newest state of a source that follows the target cluster, because that state already
// has the mistake that the user wants to undo. It also refuses if the server does not say which cluster it belongs to.
// A dry run only warns.
func (r *Restore) checkNotPresent(ctx context.Context, state Loaded, to Target, server string) error {
	archived := state.ArchivedCluster()
	if archived == "" {
		return nil
	}
	why := "the source followed this cluster a moment ago, so its newest state is the present"
	switch self := to.Asker.Server(ctx, server).Self; {
	case self == nil:
		why = fmt.Sprintf("the source followed a cluster a moment ago, and %s does not say whether it belongs to that one", server)
	case self.Cluster != archived:
		return nil
	}
	advice := fmt.Sprintf("to undo a mistake, name a time before it with --at, such as --at 15m; for the newest state, add --at %s", state.Zxid)
	if !r.DryRun {
		return fmt.Errorf("nothing was restored: %s; %s", why, advice)
	}
	r.Report(fmt.Sprintf("warning: %s; %s", why, advice))
	return nil
}
