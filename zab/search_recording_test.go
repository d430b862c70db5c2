package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file writes down what real cores and their disks do. It judges nothing: proof/replay.py checks
// that the proved model can do the same, and proof/runs.py reads this format.

// recording is one run from empty disks. All its methods whose names begin with "note" accept nil.
type recording struct {
	Name    string           `json:"name"`
	Moves   []string         `json:"moves"`
	Records []recordedRecord `json:"records"` // the first is the empty log
	Events  []recordedEvent  `json:"events"`

	servers []recordedServer
	byZxid  map[zxid.Zxid]int
}

// recordedRecord is a record that a leader has proposed.
type recordedRecord struct {
	Zxid     string     `json:"zxid"`
	Epoch    zxid.Epoch `json:"epoch"`
	Previous int        `json:"previous"`

	// These describe the configuration that the record carries, if any, by positions in recording.servers.
	Voters  []int   `json:"voters,omitempty"`
	Quorums [][]int `json:"quorums,omitempty"`

	chain uint64
}

// recordedEvent is a decision, or a write that a disk has completed. Its numbers are positions in the
// recording's lists.
type recordedEvent struct {
	Kind   string     `json:"kind"`
	Move   int        `json:"move"`
	Server int        `json:"server"`
	Leader int        `json:"leader,omitempty"`
	Epoch  zxid.Epoch `json:"epoch,omitempty"`
	Record int        `json:"record,omitempty"`
	Round  uint64     `json:"round,omitempty"`
}

// recordedServer is what the recording knows about a data directory.
type recordedServer struct {
	incarnation Incarnation
	accepted    zxid.Epoch
	last        zxid.Zxid
	committed   zxid.Zxid
	promises    map[zxid.Epoch]Incarnation // the leaders that its core has chosen
}

func newRecording(name string) *recording {
	return &recording{
		Name:    name,
		Records: []recordedRecord{{Zxid: shortZxid(0)}},
		byZxid:  map[zxid.Zxid]int{0: 0},
	}
}

// server returns the position of a data directory.
func (r *recording) server(incarnation Incarnation) int {
	i := slices.IndexFunc(r.servers, func(s recordedServer) bool { return s.incarnation == incarnation })
	if i < 0 {
		i = len(r.servers)
		r.servers = append(r.servers, recordedServer{incarnation: incarnation, promises: map[zxid.Epoch]Incarnation{}})
	}
	return i
}

// record returns the position of a record, or -1 if no leader has proposed it.
func (r *recording) record(z zxid.Zxid) int {
	if i, ok := r.byZxid[z]; ok {
		return i
	}
	return -1
}

func (r *recording) add(e recordedEvent) {
	e.Move = len(r.Moves)
	r.Events = append(r.Events, e)
}

// noteMove notes a line of a transcript, before it is played.
func (r *recording) noteMove(line string) {
	if r != nil {
		r.Moves = append(r.Moves, line)
	}
}

// noteRead notes that a client asks c for a read index. No two rounds of a run have one number.
func (r *recording) noteRead(c *Core, round uint64) {
	if r != nil {
		r.add(recordedEvent{Kind: "read", Server: r.server(c.opt.Incarnation), Round: round})
	}
}

// noteDisk notes what a disk has after one write.
func (r *recording) noteDisk(incarnation Incarnation, accepted zxid.Epoch, last zxid.Zxid) {
	if r == nil {
		return
	}
	n := r.server(incarnation)
	before := r.servers[n]
	r.servers[n].accepted = accepted
	r.servers[n].last = last
	if accepted != before.accepted {
		r.add(recordedEvent{Kind: "promise", Server: n, Epoch: accepted, Leader: r.server(before.promises[accepted])})
	}
	if last != before.last {
		r.add(recordedEvent{Kind: "write", Server: n, Epoch: accepted, Record: r.record(last)})
	}
}

// notePromise notes to whom a server promises an epoch, before its disk has that.
func (r *recording) notePromise(incarnation Incarnation, e zxid.Epoch, leader Incarnation) {
	if r != nil {
		n := r.server(incarnation)
		r.servers[n].promises[e] = leader
	}
}

// noteReady notes the decisions that c has taken since its last Ready. That does not show their order,
// so they are noted in the one in which each can rely on those before it.
func (r *recording) noteReady(c *Core, rd *Ready) {
	if r == nil {
		return
	}
	n := r.server(c.opt.Incarnation)
	r.addVotes(c, rd)
	grants := allGrants(rd)
	for _, g := range slices.Concat(grants, waitingGrants(c)) {
		r.add(recordedEvent{Kind: "index", Server: n, Round: g.Round, Record: r.record(g.Zxid)})
	}
	r.addCommit(n, c.committed)
	if len(rd.Deliver) > 0 {
		r.addCommit(n, rd.Deliver[len(rd.Deliver)-1].Zxid)
	}
	for _, g := range grants {
		r.add(recordedEvent{Kind: "grant", Server: n, Round: g.Round, Record: r.record(g.Zxid)})
	}
	for _, op := range rd.Persist {
		if op.Kind == PersistPromise {
			r.notePromise(c.opt.Incarnation, op.Epoch, c.promisedDirectory)
		}
		for _, appended := range op.Records {
			r.addRecord(n, appended)
		}
	}
}

func (r *recording) addVotes(c *Core, rd *Ready) {
	for _, o := range rd.Send {
		if o.M.Kind != AckEpoch || !o.M.Vote {
			continue
		}
		leader := c.promisedDirectory // if the link has ended since
		if l := c.link(o.Link); l != nil {
			leader = l.incarnation
		}
		r.add(recordedEvent{Kind: "vote", Server: r.server(c.opt.Incarnation), Epoch: o.M.Epoch, Leader: r.server(leader)})
	}
}

// allGrants returns the grants that a server gives to its own clients, and to other servers.
func allGrants(rd *Ready) []Grant {
	grants := slices.Clone(rd.Grants)
	for _, o := range rd.Send {
		if o.M.Kind == ReadGrant {
			grants = append(grants, Grant{Round: o.M.Seq, Zxid: o.M.Zxid})
		}
	}
	return grants
}

// waitingGrants returns the rounds that have their index, and wait for a quorum.
func waitingGrants(c *Core) (grants []Grant) {
	for _, read := range c.lead.reads {
		if read.pingSeq != 0 {
			grants = append(grants, Grant{Round: read.round, Zxid: read.index})
		}
	}
	return grants
}

func (r *recording) addCommit(n int, z zxid.Zxid) {
	if z != r.servers[n].committed {
		r.servers[n].committed = z
		r.add(recordedEvent{Kind: "commit", Server: n, Record: r.record(z)})
	}
}

// addRecord notes a record that server n has added to its log. The first server to do so has proposed
// it. Chain hashes tell records apart, and link them, so a second record with one zxid shows.
func (r *recording) addRecord(n int, appended record.Record) {
	if slices.ContainsFunc(r.Records, func(known recordedRecord) bool { return known.chain == appended.Chain }) {
		return
	}
	precedes := func(known recordedRecord) bool {
		return record.NextChain(known.chain, appended.Zxid, appended.Kind, appended.Body()) == appended.Chain
	}
	added := recordedRecord{
		Zxid:     shortZxid(appended.Zxid),
		Epoch:    appended.Zxid.Epoch(),
		Previous: slices.IndexFunc(r.Records, precedes),
		chain:    appended.Chain,
	}
	if cfg, err := DecodeConfiguration(appended.Body()); appended.Kind != record.Transaction && err == nil {
		added.Voters, added.Quorums = r.quorumsOf(cfg)
	}
	r.byZxid[appended.Zxid] = len(r.Records)
	r.Records = append(r.Records, added)

	kind := "propose"
	if appended.Kind == record.Epoch {
		kind = "establish"
	}
	r.add(recordedEvent{Kind: kind, Server: n, Record: r.record(appended.Zxid)})
}

// quorumsOf lists the voters of cfg, and all their quorums. It uses the search's own arithmetic, so a
// fault in that of the cores shows. It may change cfg.
func (r *recording) quorumsOf(cfg *Configuration) (voters []int, quorums [][]int) {
	for i := range cfg.Members {
		if m := &cfg.Members[i]; m.Voter && m.Incarnation != (Incarnation{}) {
			n := r.server(m.Incarnation)
			voters = append(voters, n)
			m.Incarnation = directory(n).incarnation()
		}
	}
	for bits := range 1 << len(voters) {
		var set []int
		for i, n := range voters {
			if bits>>i&1 == 1 {
				set = append(set, n)
			}
		}
		if isQuorum(cfg, func(d directory) bool { return slices.Contains(set, int(d)) }) {
			quorums = append(quorums, set)
		}
	}
	return voters, quorums
}
