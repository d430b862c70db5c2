package datadirs

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// Alternative is a data directory that a slightly different start would use.
type Alternative struct {
	Dir string
	// The field Then says what a starting server does if Dir has its data, and its own directory has none.
	Then Reaction
	// Cause says why the server does not use Dir, as in "without --config". Only a refusal needs it.
	Cause string
}

// Reaction is what a start does about data in an Alternative.
type Reaction int

// The reactions.
const (
	Warn Reaction = iota
	Refuse
	Continue // it uses that directory
)

// ChooseDataDir returns the directory with which a server starts. The caller should put it into Settings.Data. It
// chooses an alternative only if no server has ever served from the configured directory, so no data is left behind.
func ChooseDataDir(settings Settings) string {
	s := newLogLocator(settings)
	for _, other := range s.Alternatives {
		// Choose the alternative even if a server still runs in it, as during a restart. This start then fails to get
		// the directory's lock, which is better than serving an empty tree.
		if other.Then == Continue && s.isUnused() && s.hasDataOfThisServer(other.Dir) {
			return other.Dir
		}
	}
	return s.Data
}

// isUnused reports whether no server has ever served from the data directory. The directory may exist nevertheless, if
// a start created it and then failed to open its ports.
func (s *logLocator) isUnused() bool {
	return lacksIdentityFile(s.Data) || s.dir != nil && s.dir.IsFresh()
}

// HasServed reports whether a server has served from a data directory. A damaged one counts, so
// that the node reports the damage.
func HasServed(data string) bool { return !newLogLocator(Settings{Data: data}).isUnused() }

// hasDataOfThisServer reports whether another directory has the data of a server with this number.
func (s *logLocator) hasDataOfThisServer(other string) bool {
	dir, err := datadir.Inspect(vfs.OS{}, other)
	if err != nil || dir.IsFresh() || dir.Identity().Server != s.Server {
		return false
	}
	return !zkfiles.SameDirectory(other, s.Data)
}

// checkDataNotInOtherDir keeps a server from silently serving an empty tree while its data is in another default directory.
func (s *logLocator) checkDataNotInOtherDir() error {
	const fix = "name the right directory with --data or the setting data (dataDir in a zoo.cfg)"
	for _, other := range s.Alternatives {
		fact := fmt.Sprintf("%s has the data of a server %d", other.Dir, s.Server)
		switch {
		case other.Then == Continue && other.Dir == s.Data:
			s.warn("%s, so this server continues there, although --config has another default; %s", fact, fix)
		case !s.hasDataOfThisServer(other.Dir), isRunning(other.Dir), s.isUnused() && !mayHaveClientZnodes(other.Dir):
			// The other directory belongs to another server, is in use, or has no znodes that clients could miss.
			continue
		case !s.isUnused():
			// Both have data. The server stays with the one that it has served from.
			s.warn("%s too, but this server uses %s; %s, or move the other one aside", fact, s.Data, fix)
		case other.Then == Refuse:
			return fmt.Errorf("%s, but %s it would begin with an empty tree in %s; %s", fact, other.Cause, s.Data, fix)
		default:
			s.addCaveat("%s, but this server begins without it in %s; if you meant to keep it, %s", fact, s.Data, fix)
		}
	}
	return nil
}

func mayHaveClientZnodes(dir string) bool {
	content, err := disk.Read(vfs.OS{}, dir, false)
	return err != nil || disk.CountClientZnodes(content.Tree) > 0
}
