package join

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A joined server's default directory has the server's number in its name, but the cluster may have chosen that number.
// So when the same command runs again, it must search the home directory for its data.
//
// A "guest" is a server that has joined and follows the cluster, but has not been added as a member.

// stoppedServer is a server that has joined a cluster with its default directory.
type stoppedServer struct {
	dir    string
	row    *config.Row // nil without a stored node table
	others []string    // the client addresses in that table
}

// DirectoryPrefix and the server's number make the name of a joined server's default directory.
const DirectoryPrefix = ".zabkeeper-"

// StoppedServers are the servers that an earlier run of the same command may have started.
type StoppedServers struct {
	request Request
	servers []stoppedServer
}

// FindStopped searches the home directory. It returns nil if it finds no such server.
func FindStopped(r Request) *StoppedServers {
	servers := r.stoppedServers()
	if len(servers) == 0 {
		return nil
	}
	return &StoppedServers{request: r, servers: servers}
}

// Choice is the stopped server that a start continues.
type Choice struct {
	Data     string   // its directory; "" if the server joins as a new one
	Warnings []string // about the directories that the start does not use
}

// Choose asks the cluster which of the servers belongs to it. It may open a port of that server in 'held'.
func (s *StoppedServers) Choose(ctx context.Context, contact *Seed, held *Ports) (Choice, error) {
	servers := candidatesForCluster(s.servers, contact.Self)
	if len(servers) > 0 && !slices.ContainsFunc(contact.Self.Ensemble(), servers[0].isMember) {
		return s.request.chooseStoppedNonMember(ctx, contact, servers, held), nil
	}
	return chooseIfUnambiguous(servers)
}

// ChooseWithoutCluster is Choose for addresses at which no server answers. The whole cluster may be
// down, or the addresses are those of another one.
func (s *StoppedServers) ChooseWithoutCluster(addresses []string) (Choice, error) {
	return chooseIfUnambiguous(slices.DeleteFunc(slices.Clone(s.servers), func(j stoppedServer) bool {
		return !j.hasData() || !slices.ContainsFunc(addresses, j.hasPeerAt)
	}))
}

func chooseIfUnambiguous(servers []stoppedServer) (Choice, error) {
	switch len(servers) {
	case 0:
		return Choice{}, nil
	case 1:
		return Choice{Data: servers[0].dir}, nil
	}
	return Choice{}, fmt.Errorf("several servers have joined from this machine, and do not run: %s. "+
		"Name this server's directory with --data, or an empty one for a new server", listDirectories(servers))
}

// chooseStoppedNonMember chooses among servers that are not members. No quorum depends on them, so if the choice is unclear, the
// server joins as a new one.
func (r Request) chooseStoppedNonMember(ctx context.Context, contact *Seed, guests []stoppedServer, held *Ports) (c Choice) {
	leader := leaderStatusOrContact(ctx, contact.Cluster, contact.Self)
	var displaced, rest []stoppedServer
	for _, guest := range guests {
		if r.isIDReassigned(ctx, contact.Cluster, leader, guest) {
			displaced = append(displaced, guest)
		} else {
			rest = append(rest, guest)
		}
	}
	if len(displaced) > 0 {
		c.Warnings = append(c.Warnings, fmt.Sprintf("this server does not use %s, because the cluster has given that number to another server; "+
			"move the directory aside, or a start without a running cluster needs --data", listDirectories(displaced)))
	}
	switch {
	case len(rest) == 1 && (r.ID != 0 || held.claimElectionPort(rest[0].row, r.listenHost(rest[0].row))):
		c.Data = rest[0].dir
	case len(rest) > 0:
		c.Warnings = append(c.Warnings,
			"this server has joined anew; to choose an earlier one, name its directory with --data: "+listDirectories(rest))
	}
	return c
}

func listDirectories(servers []stoppedServer) string {
	var dirs []string
	for _, server := range servers {
		dirs = append(dirs, server.dir)
	}
	return strings.Join(dirs, ", ")
}

// stoppedServers returns the joined servers in the home directory that do not run, and that the request does not rule out.
func (r Request) stoppedServers() (all []stoppedServer) {
	home, _ := os.UserHomeDir() // the server reports a missing home directory
	entries, _ := os.ReadDir(home)
	seen := map[string]bool{}
	for _, entry := range entries {
		name := strings.TrimSuffix(entry.Name(), tableFile.suffix)
		digits, isJoined := strings.CutPrefix(name, DirectoryPrefix)
		id, err := strconv.ParseUint(digits, 10, 32)
		if !isJoined || err != nil || seen[name] || r.ID != 0 && r.ID != uint32(id) {
			continue
		}
		seen[name] = true
		server := stoppedServer{dir: filepath.Join(home, name)}
		if t, err := config.LoadTable(tableFile.pathToRead(server.dir)); err == nil {
			server.row = t.Row(uint32(id))
			for _, row := range t.Rows {
				server.others = append(server.others, row.Server().ClientAddress())
			}
		}
		runs := vfs.OS{}.IsLocked(filepath.Join(server.dir, "lock"))
		if !runs && (server.row == nil || r.MatchesRow(server.row)) {
			all = append(all, server)
		}
	}
	return all
}

// candidatesForCluster returns the stopped servers that are members of the contacted server's cluster. If none is a member, it
// returns those that are guests of that cluster. A guest may have left a directory behind at each restart,
// so of several guests with the same address, only the newest counts.
func candidatesForCluster(stopped []stoppedServer, contact *remote.Self) []stoppedServer {
	var members, guests []stoppedServer
	for _, j := range stopped {
		// Skip only the directories of other clusters. A damaged directory stays a candidate, so that the server
		// reports the damage when it starts.
		if _, err := serverIDOfDataDir(j.dir, contact); errors.Is(err, errOtherCluster) {
			continue
		}
		if slices.ContainsFunc(contact.Ensemble(), j.isMember) {
			members = append(members, j)
		} else if j.hasData() {
			// Only a guest with data counts. One without data was abandoned, or another process is just starting it.
			guests = append(guests, j)
		}
	}
	if len(members) > 0 {
		return members
	}
	return slices.DeleteFunc(slices.Clone(guests), func(j stoppedServer) bool { return slices.ContainsFunc(guests, j.isSupersededBy) })
}

func (j stoppedServer) hasData() bool { return datadir.IsUsed(vfs.OS{}, j.dir) }

func (j stoppedServer) hasPeerAt(address string) bool { return slices.Contains(j.others, address) }

func (j stoppedServer) isMember(member wire.EnsembleServer) bool {
	return j.row != nil && member.Number == j.row.ID && member.ElectionAddress() == j.row.ElectionAddress()
}

// isSupersededBy reports whether the other server has the same address as j, and joined later.
func (j stoppedServer) isSupersededBy(other stoppedServer) bool {
	return j.row != nil && other.row != nil && j.row.ElectionAddress() == other.row.ElectionAddress() && j.row.ID < other.row.ID
}
