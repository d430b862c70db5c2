package backup

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// Source is a link to a running cluster, from which backups are taken.
type Source interface {
	Server
	// Load returns a state with every write that was acknowledged before the call, which a quorum has confirmed.
	Load(context.Context) (Loaded, error)
	// LoadAndClose is Load and Close, in the order that needs less memory.
	LoadAndClose(context.Context) (Loaded, error)
	// AwaitCaughtUp waits until a quorum has confirmed that Applied includes every write that was acknowledged before the call.
	AwaitCaughtUp(context.Context) (Proof, error)
	// ReportCaughtUpPeriodically passes on a new proof at least once a second while a quorum answers, until the context ends.
	ReportCaughtUpPeriodically(context.Context, func(Proof))
	// WhyCannotCatchUp returns an error if the servers have a leader, but this Source gets nothing from them.
	WhyCannotCatchUp(context.Context) error
	Members() *pull.Members
	// Done is closed if the Source fails. Close then returns why.
	Done() <-chan struct{}
	Close() error
}

// Cluster is a running cluster to back up.
type Cluster struct {
	Name    string   // for messages
	Servers []string // the client addresses that the user has named
	Asker   remote.Asker
	// Open returns a Source, which may keep files in a new directory with the given name. It finds the cluster at the given
	// servers, and calls 'admitted' as soon as they have accepted it.
	Open func(ctx context.Context, servers []string, dir string, admitted func()) (Source, error)
}

// startSource opens a Source, with a temporary directory in the folder. The caller must close the Source, and then call 'remove'.
func (m *maker) startSource(ctx context.Context) (from Source, remove func(), err error) {
	parent, remove, err := m.Folder.Unfinished()
	if err != nil {
		return nil, nil, err
	}
	from, err = m.cluster.Open(ctx, m.members, filepath.Join(parent, "follower"), func() {
		if m.announcesStart {
			m.Report("reading from the cluster") // the Ansible collection waits for these words
		}
	})
	_, isPulled := from.(*pulled)
	m.keepsFiles = err == nil && !isPulled || vfs.IsDiskFull(err)
	if err != nil {
		remove()
		return nil, nil, err
	}
	m.learnMembers(ctx, from)
	return from, remove, nil
}

// learnMembers lets the later attempts of a repeating job use every member, so that the backup does not depend on the server that
// the user has named.
func (m *maker) learnMembers(ctx context.Context, from Source) {
	if m.Every == 0 {
		return
	}
	for _, address := range from.Members().Reachable(ctx) {
		if !slices.Contains(m.members, address) {
			m.members = append(slices.Clip(m.members), address)
		}
	}
}

// loadCluster returns the newest state of the cluster.
func (m *maker) loadCluster(ctx context.Context) (Loaded, error) {
	from, remove, err := m.startSource(ctx)
	if err != nil {
		return Loaded{}, err
	}
	defer remove()
	return from.LoadAndClose(ctx)
}
