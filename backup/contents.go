package backup

import (
	"io"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Fill passes everything in the tree to a Receiver, but does not call Copied. If the argument 'sessions' is false, it
// leaves out the sessions and their ephemeral znodes.
func Fill(t *tree.Tree, sessions bool, to zookeeper.Receiver) error {
	c := t.ZooKeeperContents(0, nil, func(uint64) bool { return sessions })
	for s := range c.Sessions {
		if err := to.Session(s); err != nil {
			return err
		}
	}
	for n := range c.Nodes {
		if err := to.Node(n); err != nil {
			return err
		}
	}
	return nil
}

// ZooKeeper writes a state as the data directory of a ZooKeeper. ZooKeeper derives a session's password from the
// session's id, so only sessions that a ZooKeeper has created survive. The other sessions end, and their ephemeral
// znodes are left out.
func ZooKeeper(dir string, s *replica.State) error { return zkfiles.CreateDataDir(dir, contents(s)) }

// Snapshot writes a state as a snapshot file of ZooKeeper. It keeps the same sessions as the function ZooKeeper does.
func Snapshot(w io.Writer, s *replica.State) error { return zkfiles.WriteSnapshot(w, contents(s)) }

func contents(s *replica.State) *zookeeper.Contents {
	return s.Tree.ZooKeeperContents(s.Zxid, nil, func(id uint64) bool {
		session, ok := s.Tree.Session(id)
		return ok && session.Password == zookeeper.SessionPassword(id)
	})
}
