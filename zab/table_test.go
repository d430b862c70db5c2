package zab

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/internal/nodetable"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// leaderWithEditedTable returns the leader of servers 1, 2 and 3, which was started with an edited table of these servers. Server 2 has
// the same table.
func leaderWithEditedTable(t *testing.T, ids ...zxid.ServerID) *scriptedServer {
	t.Helper()
	s := servingLeader(t)
	s.opt.Table, s.opt.TableHash = members(ids...), 7
	s.lead.peer(2).table = 7
	return s
}

// tickOnePing lets the time of a ping pass. The followers answer.
func (s *scriptedServer) tickOnePing() (events []Event) {
	now := s.now + s.opt.Timing.Ping
	for _, l := range s.lead.links {
		l.lastReceivedAt, s.lead.lastReplyAt[l.incarnation] = now, now
	}
	s.Tick(now)
	events = s.run().Events
	for _, l := range slices.Clone(s.lead.links) {
		s.acknowledgeFrom(s.Last(), l.id)
	}
	return events
}

// wanted returns the members that the leader's table asks for.
func (s *scriptedServer) wanted() []Member {
	situation := s.tableSituation()
	return membersOf(situation.Wanted())
}

func (s *scriptedServer) wantMembers(when string, want ...zxid.ServerID) {
	s.t.Helper()
	var ids []zxid.ServerID
	for _, m := range s.Configuration().Members {
		ids = append(ids, m.ID)
	}
	if !slices.Equal(ids, want) {
		s.t.Errorf("%s: members %v, want %v", when, ids, want)
	}
}

// Rules quorum-of-tables, new-rows-at-hand, tables-ask-once.
func TestEditedTableIsFollowed(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3, 4)
	s.tickOnePing()
	s.wantMembers("server 4 does not run", 1, 2, 3)
	s.addGuest(4)
	s.tickOnePing()
	s.wantMembers("server 4 has no table", 1, 2, 3)
	s.lead.peer(4).table, s.lead.peer(2).table = 7, 8
	if s.tickOnePing(); s.TableRequest() == nil || !slices.Equal(s.TableRequest().Elsewhere, []zxid.ServerID{2, 3}) {
		t.Errorf("request %+v, want one that servers 2 and 3 do not have", s.TableRequest())
	}
	s.wantMembers("only the leader has the table", 1, 2, 3)
	s.lead.peer(2).table = 7
	s.tickOnePing()
	s.wantMembers("a majority has the table", 1, 2, 3, 4)
	s.reconfigure(1, 2, 3)
	s.acknowledgeFrom(s.Last(), 2, 3)
	s.tickOnePing()
	s.wantMembers("an operator has removed server 4", 1, 2, 3)
}

// Rule quorum-of-tables: a replacement that has no vote yet has no say about the members either.
func TestTableOfAReplacementDoesNotCount(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 3)
	s.opt.Table[1].Voter = false // the leader alone is a quorum of the new voters
	s.opt.AtAddress = func(*Member, Incarnation) bool { return false }
	s.lead.peer(2).incarnation = Incarnation{22}
	s.tickOnePing()
	s.wantMembers("the leader and a server without a vote have the table", 1, 2, 3)
}

func TestTableRemovesServers(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2)
	s.tickOnePing()
	s.wantMembers("without server 3", 1, 2)
}

func TestTableRemovesOnlyWhatThePreviousOneListed(t *testing.T) {
	for name, c := range map[string]struct {
		previous  []zxid.ServerID
		rewritten bool
		noHistory bool
		want      []zxid.ServerID
	}{
		"server 4 has joined by command": {previous: []zxid.ServerID{1, 2, 3}, want: []zxid.ServerID{1, 2, 4}},
		"the caller keeps no history":    {noHistory: true, want: []zxid.ServerID{1, 2}},
		"the previous table is unknown":  {want: []zxid.ServerID{1, 2, 3, 4}},
		"the file has had all members":   {previous: []zxid.ServerID{1, 2, 3}, rewritten: true, want: []zxid.ServerID{1, 2}},
	} {
		s := servingLeader(t)
		s.addGuest(4)
		s.reconfigure(1, 2, 3, 4)
		s.acknowledgeFrom(s.Last(), 2, 3, 4)
		s.members.committed.c.Table = 6
		s.opt.Table, s.opt.TableHash = members(c.previous...), 6
		s.opt.EarlierTables, s.opt.TableRewritten = map[uint64][]zxid.ServerID{}, c.rewritten
		if c.noHistory {
			s.opt.EarlierTables = nil
		}
		s.SetTable(members(1, 2), 7)
		s.lead.peer(2).table, s.lead.peer(3).table = 7, 7
		s.tickOnePing()
		s.wantMembers(name, c.want...)
		require.EqualValues(t, 7, s.Configuration().Table, name)
	}
}

func TestFoundersNeedNoEarlierTable(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2)
	s.opt.EarlierTables = map[uint64][]zxid.ServerID{}
	s.tickOnePing()
	s.wantMembers("the members have never changed", 1, 2)
}

// Without server 3, the only voters with a table are no quorum.
func TestJoinedVotersNeedNoTable(t *testing.T) {
	row := func(id zxid.ServerID) nodetable.Row {
		return nodetable.Row{ID: id, Voter: true, Vote: quorum.Vote{Weight: 1}}
	}
	s := nodetable.Situation{
		Self:      1,
		Table:     nodetable.Table{Hash: 7, Rows: []nodetable.Row{row(1), row(2)}},
		Members:   []nodetable.Row{row(1), row(2), row(3), row(4), row(5)},
		Follows:   6,
		Unlisted:  []zxid.ServerID{4, 5},
		Connected: []nodetable.Server{{ID: 1, Table: 7, Votes: true}, {ID: 2, Table: 7, Votes: true}, {ID: 3, Table: 7, Votes: true}},
	}
	require.Equal(t, nodetable.Wait, s.Next().Action, "both joined voters are down")
	s.Connected = append(s.Connected, nodetable.Server{ID: 4, Table: 6, Votes: true})
	require.Equal(t, nodetable.Wait, s.Next().Action, "server 4 has the old table")
	s.Connected[3].Table = 0
	require.Equal(t, []nodetable.Row{row(1), row(2), row(4), row(5)}, s.Next().Rows)
	s.Table.Rows = append(s.Table.Rows, row(4))
	require.Equal(t, nodetable.Wait, s.Next().Action, "server 4 has a row, but does not run with the table")
}

func TestGroupsWaitForTheRowsOfJoinedVoters(t *testing.T) {
	row := func(id zxid.ServerID, group uint16) nodetable.Row {
		return nodetable.Row{ID: id, Voter: true, Vote: quorum.Vote{Group: group}}
	}
	s := nodetable.Situation{
		Self:     1,
		Table:    nodetable.Table{Hash: 7, Rows: []nodetable.Row{row(1, 1), row(2, 2), row(3, 3)}},
		Members:  []nodetable.Row{row(1, 0), row(2, 0), row(3, 0), row(4, 0)},
		Follows:  6,
		Unlisted: []zxid.ServerID{4},
		Connected: []nodetable.Server{
			{ID: 1, Table: 7, Votes: true}, {ID: 2, Table: 7, Votes: true}, {ID: 3, Table: 7, Votes: true}, {ID: 4, Votes: true},
		},
	}
	require.Equal(t, nodetable.Wait, s.Next().Action)
	require.Equal(t, []zxid.ServerID{4}, s.Request().Awaits)
	s.Table.Rows = append(s.Table.Rows, row(4, 3))
	require.Equal(t, s.Table.Rows, s.Next().Rows)
}

// Two tables that ask for different voters must not take turns: a quorum of the new voters needs the table too.
func TestTableNeedsTheNewVoters(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3)
	s.opt.Table[0].Voter, s.opt.Table[1].Voter = false, false
	s.tickOnePing()
	if !s.Configuration().voter(1) {
		t.Error("the only voter is a server with another table")
	}
}

// A voter that moves must have been started with its new address.
func TestMovedServerIsAwaited(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3)
	s.opt.Table[2].Address = "new"
	if s.tickOnePing(); s.Configuration().Member(3).Address == "new" {
		t.Error("server 3 was not started with the new address")
	}
	s.lead.peer(3).table = 7
	if s.tickOnePing(); s.Configuration().Member(3).Address != "new" {
		t.Error("server 3 has its old address")
	}
}

// If an earlier version has changed the members, it is not known which table they follow. So no server is removed.
func TestUnknownTable(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 4)
	s.opt.Table[0].Address = "new"
	s.members.committed.at = zxid.New(2, 1)
	s.addGuest(4)
	s.lead.peer(4).table = 7
	s.tickOnePing()
	s.wantMembers("with server 3", 1, 2, 3, 4)
	if a := s.Configuration().Member(1).Address; a != "new" {
		t.Errorf("server 1 has the address %q, which it had without a table", a)
	}
}

// A leader with another table cannot follow that of the others, and may be one of those that it removes.
func TestLeaderYieldsToTheTable(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3)
	s.opt.TableHash = 5
	s.tickOnePing()
	if !s.IsLeader() {
		t.Fatal("the leader yields to a table that one server has")
	}
	s.lead.peer(3).table = 7
	s.tickOnePing()
	if events := s.tickOnePing(); s.IsLeader() {
		t.Errorf("the leader does not yield: %v", events)
	}
}

// If the server rewrites its file after every change of the members, the table that it read before a change is outdated, and
// must not undo that change.
func TestRewrittenTableIsOutdated(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3, 4)
	s.opt.TableRewritten, s.membersAtStart = true, s.Configuration().Members
	s.addGuest(5)
	s.reconfigure(1, 2, 3, 5)
	s.acknowledgeFrom(s.Last(), 2, 3, 5)
	s.addGuest(4)
	s.lead.peer(4).table = 7
	s.tickOnePing()
	s.wantMembers("an operator has added server 5", 1, 2, 3, 5)
	if s.TableRequest() != nil {
		t.Errorf("request %+v", s.TableRequest())
	}
	s.lead.peer(2).table, s.lead.peer(3).table, s.lead.peer(5).table = 8, 8, 8
	if s.tickOnePing(); s.IsLeader() {
		t.Error("it does not yield to a newer table, which may remove it")
	}
}

// The server has crashed after a change of the members, and before it could update its file.
func TestOwnTextIsNoEdit(t *testing.T) {
	for _, unedited := range []bool{false, true} {
		s := leaderWithEditedTable(t, 1, 2)
		options := s.opt
		options.TableRewritten, options.TableUnedited = true, unedited
		cfg := threeVoters()
		cfg.Table = 6
		s.Core = New(options, Recovered{Committed: cfg})
		s.Follow(2)
		s.follow.upToDate = true
		s.checkServing()
		require.Equal(t, unedited, s.TableRequest() == nil)
	}
}

// A server that began empty, or that has missed a change of the members, learns only when it begins to serve which members
// its file was written for.
func TestRewrittenTableOfALateServer(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3, 4)
	options := s.opt
	options.TableRewritten = true
	s.Core = New(options, Recovered{Committed: &Configuration{Members: members(1, 2), Table: 6}})
	s.Follow(2)
	s.learnFrom(&Message{ConfigZxid: 1, Config: AppendConfiguration(nil, threeVoters())})
	if s.TableRequest() == nil {
		t.Error("a change of the members that it has missed makes its edited table outdated")
	}
	s.follow.upToDate = true
	s.checkServing()
	if s.learnFrom(&Message{ConfigZxid: 2, Config: AppendConfiguration(nil, &Configuration{Members: members(1, 2)})}); s.TableRequest() != nil {
		t.Errorf("request %+v after a change of the members", s.TableRequest())
	}
}

// ZooKeeper's procedure starts a new server with a file in which it is an observer, and then adds it as a voter.
func TestRewrittenTableOfAServerThatWasAddedBeforeItServed(t *testing.T) {
	for directory, wantsRequest := range map[Incarnation]bool{{}: false, {99}: true} {
		s := leaderWithEditedTable(t, 1, 2, 3)
		options := s.opt
		options.TableRewritten, options.Table[0].Voter = true, false
		s.Core = New(options, Recovered{})
		s.Follow(2)
		cfg := threeVoters()
		cfg.Table, cfg.Members[0].Incarnation = 6, directory
		s.learnFrom(&Message{ConfigZxid: 1, Config: AppendConfiguration(nil, cfg)})
		s.follow.upToDate = true
		s.checkServing()
		require.Equal(t, wantsRequest, s.TableRequest() != nil, "only a member that has lost its disk may have an edited table")
	}
}

// A server that ran alone takes its weight and group from its first table. The weights 0 and 1 both mean one vote.
func TestTableSaysHowServersVote(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2, 3)
	for i := range s.opt.Table {
		s.opt.Table[i].Vote.Weight = 1
	}
	if s.TableRequest() != nil {
		t.Errorf("request %+v, but all servers have one vote", s.TableRequest())
	}
	s.opt.Table[0].Vote.Group = 1
	s.members.committed = configAt{zxid.New(2, 1), &Configuration{Members: threeVoters().Members[:1]}}
	if m := s.wanted()[0]; m.Vote.Group != 1 {
		t.Errorf("the first server of a cluster with groups is %+v", m)
	}
}

// A cluster that was founded without a table follows its first one in everything, also after an operator has added servers.
func TestFirstTableCountsAsAWhole(t *testing.T) {
	s := leaderWithEditedTable(t, 1, 2)
	s.members.committed = configAt{zxid.New(2, 1), &Configuration{Members: threeVoters().Members[:1]}}
	grown, err := s.nextConfiguration(members(1, 2, 3))
	require.NoError(t, err)
	s.members.committed.c = grown
	if m := s.wanted(); len(m) != 2 {
		t.Errorf("members %v, but the table has servers 1 and 2", m)
	}
	if s.opt.TableHash = 0; s.bootstrapConfig().Table != noTable {
		t.Error("a new cluster without a table follows an unknown one")
	}
}

// The port for clients may be only in a server's own file, and that server may be down while the members change.
func TestAddressesAreCompletedLater(t *testing.T) {
	s, reported := servingLeader(t), ""
	s.opt.Complete = func(m *Member) string {
		if m.ID == 3 && m.Address == "" {
			return reported
		}
		return m.Address
	}
	last := s.Last()
	if s.tickOnePing(); s.Last() != last {
		t.Error("the members change before server 3 has told its address")
	}
	reported = "c;2181"
	if s.tickOnePing(); s.Configuration().Member(3).Address != reported {
		t.Errorf("members %v", s.Configuration().Members)
	}
	last = s.Last()
	if s.tickOnePing(); s.Last() != last {
		t.Error("the members change again")
	}
}

// Only a follower's follower_info has the hash of its table.
func TestFollowerWithANewTableConnectsAgain(t *testing.T) {
	s := servingFollower(t)
	s.SetTable(s.opt.Table, s.opt.TableHash+1)
	if s.Linked() {
		t.Error("the follower keeps the link on which it has named its old table")
	}
}

func TestRestoredClusterAwaitsItsVoters(t *testing.T) {
	restored := func(ids ...zxid.ServerID) *scriptedServer {
		s := servingLeader(t)
		s.reconfigure(1)
		s.acknowledgeFrom(s.Last(), 2)
		s.wantMembers("at first", 1)
		s.members.committed.c.Table = RestoredTable
		s.opt.Table, s.opt.TableHash = members(ids...), 7
		return s
	}

	s := restored(1, 2, 3)
	s.lead.peer(2).table = 7
	s.tickOnePing()
	require.True(t, s.Configuration().AwaitsVoters(), "server 3 lacks the table")
	s.lead.peer(3).table = 7
	s.tickOnePing()
	s.wantMembers("with all voters", 1, 2, 3)
	require.False(t, s.Configuration().AwaitsVoters())

	alone := restored(1)
	alone.opt.TableHash = 0
	alone.tickOnePing()
	require.False(t, alone.Configuration().AwaitsVoters())
}
