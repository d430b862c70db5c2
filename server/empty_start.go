package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A server without data may be new, or its disk may be missing. This file has the evidence that it
// is not new, in which case it must not serve an empty tree.

// lacksData reports whether the server has neither data of its own nor a ZooKeeper's.
func (p *Plan) lacksData() bool {
	owner, err := directoriesOf(p.Config).Owner()
	return err == nil && owner != replace.ZooKeeper && !inCluster(p.Config.Data) && !datadirs.HasServed(p.Config.Data)
}

// forbiddenCreation returns an explanation if a zoo.cfg forbids this server to begin with an empty
// tree. As in ZooKeeper, the folder version-2 or the file initialize gives the permission.
func (p *Plan) forbiddenCreation() error {
	c := p.Config
	if c.NoAutocreate == "" || !p.lacksData() {
		return nil
	}
	marks := []string{filepath.Join(c.Data, "version-2"), filepath.Join(c.Data, "initialize")}
	if c.DataLogDir != "" {
		marks = append(marks, filepath.Join(c.DataLogDir, "initialize"))
	}
	if slices.ContainsFunc(marks, func(path string) bool { return !isMissing(path) }) {
		return nil
	}
	return fmt.Errorf("%s has no data, and %s=false forbids an empty tree. Mount the disk. "+
		"Only if this server or its whole cluster is new, create the file %s", c.Data, c.NoAutocreate, marks[1])
}

// withEarlierCluster handles a server without data whose settings list no other server, although
// its cluster has grown by command. It returns a plan that joins that cluster, or p for any other server.
func (p *Plan) withEarlierCluster(ctx context.Context) (*Plan, error) {
	file := joinedTable.pathNextToDataDir(p.Config.Data)
	if !p.remembersMembers() || isMissing(file) || !p.lacksData() {
		return p, nil
	}
	fact := fmt.Sprintf("%s has no data, but %s lists the cluster of this server", p.Config.Data, file)
	const reset = "to begin a new cluster with an empty tree instead, delete that file"
	if p.ZooCfg != "" || p.Config.Nodes != "" {
		return p, fmt.Errorf("%s; mount the disk, or add the other members to the settings; %s", fact, reset)
	}
	t, err := config.LoadTable(file)
	if err != nil {
		return p, fmt.Errorf("%w\n%s; mount the disk, or start with --join; %s", err, fact, reset)
	}
	var addresses []string
	for _, row := range t.Rows {
		if row.Line != 1 { // its own
			addresses = append(addresses, row.ClientAddress())
		}
	}
	f := p.Flags
	f.Join, f.Data = strings.Join(addresses, ","), p.Config.Data
	joining, err := Resolve(f)
	if err != nil {
		return joining, err
	}
	joining.Warnings = append(joining.Warnings, config.Problem{What: fact + ", so it copies the data from there", Fix: reset})
	return joining.withCurrentMembers(ctx), nil
}

// remembersMembers reports whether the server would bootstrap a cluster alone, and so has to keep
// the members outside of its data directory.
func (p *Plan) remembersMembers() bool {
	return p.Join == "" && p.Config.StatefulSet == "" && len(p.Table.Rows) == 1
}

// rememberMembers keeps the file for withEarlierCluster up to date until the server ends.
func (p *Plan) rememberMembers(n *node.Node, changed <-chan struct{}, log zerolog.Logger) {
	file := joinedTable.pathNextToDataDir(p.Config.Data)
	for {
		members, _ := wire.ParseEnsemble(n.MembersForTable()) // the server has written these lines
		if err := storeMembers(file, p.Config.ID, members); err != nil {
			log.Warn().Err(err).Msg("cannot keep the members next to the data directory; " +
				"if this server loses its data, start it with --join, or it begins a second cluster")
		}
		select {
		case <-changed:
		case <-n.Done():
			return
		}
	}
}

// storeMembers writes the members to a file if the server is one of several, and removes the file
// if it is not. An empty list means that the members are unknown.
func storeMembers(file string, id uint32, members []wire.EnsembleServer) error {
	own := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return m.Number == id })
	if own >= 0 && len(members) > 1 {
		return atomicfile.WriteFile(file, tableText(config.RowOf(&members[own]), members), joinedTable.mode)
	}
	if _, err := os.Stat(file); len(members) == 0 || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return os.Remove(file)
}
