package launcher

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
)

// The answers to the question "change".
const (
	noChange       = "none"            // no server was last started with a different table
	rollingRestart = "rolling-restart" // rows were only added, or only removed
	// fullRestart restarts all servers together. If a server restarted at a new address before the others did, it would
	// conclude that it belongs to a copy of the cluster, or find its new port still in use.
	fullRestart = "full-restart"
	newCluster  = "new-cluster" // the existing cluster cannot be reconfigured to match the table
)

// change returns the kind of restart that the node table needs. It reads the members from the data directories, so it
// also sees how far an interrupted change has come.
func (s *subject) change(ctx context.Context) ([]string, error) {
	all, err := s.directories()
	if err != nil {
		return nil, err
	}
	if err := s.checkZero(all); err != nil {
		return nil, err
	}
	own, err := s.ownDirectories(all)
	if err != nil {
		return nil, err
	}
	restart := s.restartFor(ctx, all)
	if restart == noChange {
		// Return without reading the trees, which may be large.
		return []string{noChange}, nil
	}
	newest, unreadable := readNewest(own)
	// No cluster has been bootstrapped yet, and all servers that bootstrap one need the same table.
	if newest.zxid == 0 {
		return []string{fullRestart}, unreadable
	}
	voters, err := votersOf(newest, own)
	if err != nil {
		return nil, err
	}
	if s.canFollow(ctx, voters) {
		return []string{restart}, s.checkDepartures(ctx, voters)
	}
	if err := s.checkOneMachine(ctx, voters); err != nil {
		return nil, err
	}
	if _, err := commonCluster(all); err != nil {
		return nil, err
	}
	return []string{newCluster}, unreadable
}

// checkZero refuses a table that renumbers server 0 as 256, or the reverse. Both numbers mean the same voter
// internally, but their data directories differ, so that voter would restart with an empty directory.
func (s *subject) checkZero(dirs []directory) error {
	for _, dir := range dirs {
		if row := s.table.Row(dir.number); row != nil && (row.ConfiguredID() == 0) != (dir.name == "0") {
			return fmt.Errorf("%s:%d: server %d is the same as server %s, whose data is in %s; keep that number",
				s.table.Name, row.Line, row.ConfiguredID(), dir.name, dir.path)
		}
	}
	return nil
}

// restartFor returns the kind of restart that is needed, by comparing the node table with the tables that the servers
// were last started with.
func (s *subject) restartFor(ctx context.Context, dirs []directory) string {
	restart := noChange
	rows := canonicalRows(s.table)
	for _, dir := range dirs {
		earlier, isCertain := s.startedWith(dir.name)
		if isCertain && slices.Equal(rows, canonicalRows(earlier)) {
			// This server needs no restart. That also holds if it runs on another machine that shares DATA_DIR.
			continue
		}
		if row := s.table.Row(dir.number); row == nil || !s.isLocal(ctx, row) {
			// This server is not one of this machine's rows. It may have left the cluster long ago, so its outdated
			// table is no reason to stop all the others.
			restart = rollingRestart
			continue
		}
		if earlier == nil {
			return fullRestart
		}
		earlierRows := canonicalRows(earlier)
		if !includes(rows, earlierRows) && !includes(earlierRows, rows) {
			return fullRestart
		}
		restart = rollingRestart
	}
	return restart
}

func includes(rows, others []string) bool {
	return !slices.ContainsFunc(others, func(row string) bool { return !slices.Contains(rows, row) })
}

// voter is a voting member of the existing cluster.
type voter struct {
	number  uint32
	vote    quorum.Vote
	host    string // "" for a standalone server, which has no ports for other servers
	hasData bool   // the scripts' DATA_DIR has this voter's data
}

func votersOf(c content, dirs []directory) (voters []voter, err error) {
	configuration, err := zab.DecodeConfiguration(c.configuration)
	if err != nil {
		return nil, fmt.Errorf("cannot read the members in the data directory of server %s: %w", c.name, err)
	}
	for _, member := range configuration.Members {
		if !member.Voter {
			continue
		}
		v := voter{number: uint32(member.ID), vote: member.Vote}
		v.hasData = slices.ContainsFunc(dirs, func(dir directory) bool { return dir.number == v.number && dir.cluster != noCluster })
		if line, err := wire.ParseEnsembleServer(member.Line()); err == nil {
			v.host = line.Host
		}
		voters = append(voters, v)
	}
	return voters, nil
}

// canFollow reports whether the existing cluster can adopt the node table. That requires a quorum of its voters to keep
// their votes under the table (rule quorum-of-tables).
func (s *subject) canFollow(ctx context.Context, voters []voter) bool {
	var staying quorum.Count
	for _, v := range voters {
		staying.Add(v.vote, s.keepsVote(ctx, v))
	}
	return staying.Quorum()
}

// keepsVote reports whether the table starts a voter where its data is (rule votes-belong-to-directories).
func (s *subject) keepsVote(ctx context.Context, v voter) bool {
	row := s.table.Row(v.number)
	switch {
	case row == nil:
		return false
	case row.ElectionPort == 0 && v.host != "": // a member cannot give up its ports
		return false
	case s.isLocal(ctx, row):
		return v.hasData
	default:
		return !s.leavesDataBehind(ctx, v)
	}
}

// leavesDataBehind reports whether the table moves a voter to another machine, although its data is here.
func (s *subject) leavesDataBehind(ctx context.Context, v voter) bool {
	row := s.table.Row(v.number)
	return v.hasData && row != nil && row.Host != v.host && !s.isLocal(ctx, row)
}

// checkDepartures refuses a table that moves a voter to another machine while the voter's data is here. Without this
// check, a running cluster could lose a voter because of a mistyped address.
func (s *subject) checkDepartures(ctx context.Context, voters []voter) error {
	for _, v := range voters {
		if s.leavesDataBehind(ctx, v) {
			row := s.table.Row(v.number)
			return fmt.Errorf("%s:%d: %s is another machine, but the data of server %d is in %s; "+
				"correct the row, or stop that server and move its directory there",
				s.table.Name, row.Line, row.Host, row.ConfiguredID(), s.data)
		}
	}
	return nil
}

// checkOneMachine refuses to start a new cluster if other machines are involved. Their servers may have later writes,
// or may keep running the old cluster.
func (s *subject) checkOneMachine(ctx context.Context, voters []voter) error {
	_, remote := s.splitRows(ctx)
	isElsewhere := func(v voter) bool { return !v.hasData && !isHere(ctx, v.host) }
	if len(remote) == 0 && !slices.ContainsFunc(voters, isElsewhere) {
		return nil
	}
	return fmt.Errorf("the cluster in %s cannot follow %s, because too few of its voters would keep their data.\n"+
		"This script moves znodes to a new cluster only if both clusters are entirely on this machine.\n"+
		"Change fewer rows at a time. To start afresh, run kill.sh, and then move that directory aside or name another DATA_DIR",
		s.data, s.table.Name)
}
