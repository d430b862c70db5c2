package places

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/storage/datadir"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// Alternative is a data directory that a slightly different start would use.
type Alternative struct {
	Dir string
	// SameServer says that such a start differs only by --config, which no operator adds or drops to get another server.
	SameServer bool
}

// checkAlternatives keeps a server from serving an empty tree in silence while its data is in another default directory.
// A directory that is in use stays in use.
func (s *search) checkAlternatives() error {
	const fix = "name the right directory with --data or the setting data (dataDir in a zoo.cfg)"
	for _, other := range s.Alternatives {
		dir, err := datadir.Inspect(vfs.OS{}, other.Dir)
		if err != nil || dir.Identity().Server != s.Server || files.Same(other.Dir, s.Data) || isRunning(other.Dir) {
			continue
		}
		fact := fmt.Sprintf("%s has the data of a server %d", other.Dir, s.Server)
		switch {
		case !isNew(s.Data):
			s.warn("%s too, but this server uses %s; %s, or move the other one aside", fact, s.Data, fix)
		case !mayHaveZnodes(other.Dir):
		case other.SameServer:
			return fmt.Errorf("%s, but this start would begin with an empty tree in %s, because --config changes the default; %s",
				fact, s.Data, fix)
		default:
			s.caveat("%s, but this server begins without it in %s; if you meant to keep it, %s", fact, s.Data, fix)
		}
	}
	return nil
}

func mayHaveZnodes(dir string) bool {
	content, err := disk.Read(vfs.OS{}, dir, false)
	return err != nil || disk.ClientNodes(content.Tree) > 0
}
