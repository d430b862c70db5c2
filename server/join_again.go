package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node/storage/datadir"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/server/remote"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The default directory of a joined server has its number in the name, and the command that has started it need not have that number.

// joinedBefore is a server that has joined a cluster with its default directory.
type joinedBefore struct {
	dir string
	row *config.Row // nil without a stored node table
}

// withEarlierDirectory returns the plan of the stopped server that the same command has started before; p if there is none.
func (p *Plan) withEarlierDirectory(ctx context.Context) (*Plan, error) {
	f := p.Flags
	stopped := f.stoppedServers()
	if len(stopped) == 0 {
		return p, nil
	}
	_, contact, _ := f.findCluster(ctx, p.Config) // a joined server also starts without an answer
	var dirs []string
	for _, server := range stopped {
		if server.mayBelongTo(contact) {
			dirs = append(dirs, server.dir)
		}
	}
	switch len(dirs) {
	case 0:
		return p, nil
	case 1:
		f.Data = dirs[0]
		return Resolve(f)
	}
	return p, fmt.Errorf("several servers have joined from this machine, and do not run: %s. "+
		"Name this server's directory with --data, or an empty one for a new server", strings.Join(dirs, ", "))
}

// stoppedServers returns the joined servers in the home directory that do not run, and that the flags do not rule out.
func (f Flags) stoppedServers() (all []joinedBefore) {
	home, _ := os.UserHomeDir() // join reports that there is none
	entries, _ := os.ReadDir(home)
	seen := map[string]bool{}
	for _, entry := range entries {
		name := strings.TrimSuffix(entry.Name(), joinedTable.suffix)
		digits, isJoined := strings.CutPrefix(name, joinedPrefix)
		id, err := strconv.ParseUint(digits, 10, 32)
		if !isJoined || err != nil || seen[name] || f.ID != 0 && f.ID != uint32(id) {
			continue
		}
		seen[name] = true
		server := joinedBefore{dir: filepath.Join(home, name)}
		if t, err := config.LoadTable(joinedTable.find(server.dir)); err == nil {
			server.row = t.Row(uint32(id))
		}
		runs := vfs.OS{}.IsLocked(filepath.Join(server.dir, "lock"))
		if !runs && (server.row == nil || f.allows(server.row)) {
			all = append(all, server)
		}
	}
	return all
}

// allows reports whether a row has the address and the ports that the flags ask for.
func (f Flags) allows(row *config.Row) bool {
	fits := func(asked int, port uint16) bool { return asked == 0 || asked == int(port) }
	if len(f.Ports) > 0 && !slices.EqualFunc(f.Ports, []uint16{row.ServerPort, row.LeaderPort, row.ClientPort}, fits) {
		return false
	}
	return f.Host == "" || f.Host == row.Host
}

// mayBelongTo reports whether the server can be one of contact's cluster. contact is nil if no server answers.
func (j joinedBefore) mayBelongTo(contact *remote.Self) bool {
	hasData := datadir.IsUsed(vfs.OS{}, j.dir)
	if contact == nil {
		return hasData
	}
	if hasData {
		_, err := ownerOf(j.dir, contact)
		return !errors.Is(err, errOtherCluster) // its start reports damage
	}
	// Unless it is a member whose directory was emptied, it was given up, or another process is just starting it.
	return j.row != nil && slices.ContainsFunc(contact.Ensemble(), func(member wire.EnsembleServer) bool {
		return member.Number == j.row.ID && member.ElectionAddress() == j.row.ServerAddress()
	})
}
