package replace

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/preflight"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// dataBytesMax is the size of the largest znode that clients can read and write again.
const dataBytesMax = 15 << 20

// Survey is what a server would find in ZooKeeper's files.
type Survey struct {
	zkfiles.LoadSummary
	// Schemes maps each scheme that occurs in an ACL to one znode that has or had such an ACL.
	Schemes map[string]string
	// LongLists holds the znodes whose lists of children would be too long for clients, each with the size of its list
	// in bytes.
	LongLists map[string]int
	// Size is for the server's own packages, which compare it with the disk.
	Size preflight.TreeSize
}

// reader builds the tree from ZooKeeper's data, whether that comes from files, a leader or another stand-in. It reports the progress,
// and notes what a replacement needs to know.
type reader struct {
	*tree.Loader
	log     zerolog.Logger
	nodes   int
	members string // the content of membersPath
	stamp   membersStamp
	logged  logged
	survey  *compatibilityScanner
}

func newReader(log zerolog.Logger) *reader {
	return &reader{Loader: tree.NewLoader(), log: log, survey: &compatibilityScanner{large: map[string]bool{}, schemes: map[string]string{}}}
}

// reportEvery is the number of znodes between two progress messages.
const reportEvery = 500_000

// Node implements zookeeper.Receiver.
func (r *reader) Node(n *wire.MirrorNode) error {
	r.nodes++
	if r.nodes%reportEvery == 0 {
		r.log.Info().Int("znodes", r.nodes).Msg("reading ZooKeeper's data")
	}
	if string(n.Path) == membersPath {
		r.members = string(n.Data)
		r.stamp = membersStamp{exists: true, zxid: zxid.Zxid(n.Mzxid), time: n.Mtime}
	}
	r.survey.noteData(n.Path, n.Data)
	preflight.NoteSchemes(r.survey.schemes, n.Path, n.ACL)
	if n.ACL.Len() > tree.ACLEntriesMax {
		r.survey.longACL = string(n.Path)
	}
	return r.Loader.Node(n)
}

// Transaction implements zookeeper.Receiver.
func (r *reader) Transaction(zxid int64, entry []byte) error {
	r.members = cmp.Or(membersIn(entry), r.members)
	r.logged.add(entry)
	r.survey.note(entry)
	return r.Loader.Transaction(zxid, entry)
}

// compatibilityScanner notes what clients could not use after a replacement.
type compatibilityScanner struct {
	large   map[string]bool   // the znodes with more than dataBytesMax bytes
	schemes map[string]string // see Survey.Schemes
	longACL string            // a znode whose access list has too many entries
}

func (s *compatibilityScanner) note(entry []byte) {
	var txn zookeeper.Transaction
	if !txn.Decode(entry) {
		return // the Loader reports it
	}
	for c := range txn.Changes {
		if c.Op != wire.OpSetACL && c.Op != wire.OpCheck {
			s.noteData(c.Path, c.Data)
		}
		preflight.NoteSchemes(s.schemes, c.Path, c.ACL)
	}
}

func (s *compatibilityScanner) noteData(path, data []byte) {
	if len(data) > dataBytesMax {
		s.large[string(path)] = true
	} else {
		delete(s.large, string(path))
	}
}

// verdict returns an error that names the znodes that clients could not use.
func (s *compatibilityScanner) verdict() error {
	var large, long error
	if len(s.large) > 0 {
		large = fmt.Errorf("znodes have more than %d MiB of data, which clients could not read or write any more: %s; "+
			"make them smaller, or delete them", dataBytesMax>>20, zkfiles.DescribeFirstPaths(slices.Sorted(maps.Keys(s.large))))
	}
	if s.longACL != "" {
		long = fmt.Errorf("the ACL of %s has more than %d entries; shorten it, and restart ZooKeeper", s.longACL, tree.ACLEntriesMax)
	}
	return errors.Join(large, long)
}
