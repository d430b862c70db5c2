package roster

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Hello is what another server says about itself, and how it connected.
type Hello struct {
	Server      zxid.ServerID
	Incarnation zab.Incarnation
	Run         uint64    // see RunNumber
	Progress    zxid.Zxid // when this run began; 0 from earlier versions
	VotesAsOf   zxid.Zxid // the newest committed configuration that it knows to count its vote; 0 for none
	Cluster     [16]byte
	TableHash   uint64
	TableText   string
	Row         string // its line in /zookeeper/config

	// Dialled is set if this server made the connection, to an address that it knows.
	Dialled bool
	// Address is the address that this server dialled, if that was a server_port.
	Address string
	// Follows is set if the other server wants a copy of the data.
	Follows bool
	// Proof is the signature made with its token, and Permission the result of checking it.
	Proof      []byte
	Permission Permission
	// Present is the data directory of the server with the same number that is already connected; zero if there is none.
	Present zab.Incarnation
	// InFile is the address of its server_port in this server's node table, as that is in its file now. It is "" if the
	// file was not read, because both servers run with the same table.
	InFile string

	// OwnProgress is this server's Progress at present, and OwnServing is set if it is up to date with a leader.
	OwnProgress zxid.Zxid
	OwnServing  bool
}

// noCluster is the cluster of a server without history.
var noCluster [16]byte

// empty reports whether the server has no data of any cluster.
func (h *Hello) empty() bool { return h.Cluster == noCluster }

// Verdict says how to treat a server.
type Verdict struct {
	Replace  bool // it replaces the existing connection
	NewGuest bool // it is a new guest
	Moved    bool // dial the address in its row, even if it is refused for now
	// MayReplaceLost is set if it seems to replace a lost voter, and has another node table; see AdoptTable.
	MayReplaceLost bool
	// ReachedAt is its host, if it does not know that and this server's node table has an outdated one.
	ReachedAt string
}

// Greet decides whether to accept a server. An error is the reason to refuse it. This is the only place that checks for
// other clusters, duplicate server numbers, guests and different node tables.
func (r *Roster) Greet(h *Hello) (verdict Verdict, err error) {
	if h.Server == r.opt.Self {
		return verdict, fmt.Errorf("another server was started with this server's number, %d; give each server its own", h.Server)
	}
	if err := r.checkCluster(h); err != nil {
		return verdict, err
	}
	claimed := parseLine(h.Row)
	if err := r.checkCopy(h, &claimed); err != nil { // before anything that a copy says is noted
		return verdict, err
	}
	verdict.MayReplaceLost = r.mayReplaceLost(h, &claimed)
	verdict.Moved, err = r.checkAddress(h, &claimed)
	if err != nil {
		return verdict, err
	}
	if err := r.checkReplaced(h, &claimed); err != nil {
		return Verdict{}, err
	}
	if h.Present != (zab.Incarnation{}) {
		if h.Present != h.Incarnation && !r.displaces(h) {
			return verdict, fmt.Errorf("another server with number %d and a different data directory is already connected; "+
				"stop one of them", h.Server)
		}
		verdict.Replace = true
	}
	if err := r.compareTables(h); err != nil {
		return verdict, err
	}
	if !r.find(h.Server).relation.isMember() {
		verdict.NewGuest, err = r.greetGuest(h, &claimed)
		if err != nil {
			return verdict, err
		}
	}
	r.record(h.Server).noteRun(h, &claimed)
	if claimed.valid && claimed.dialable == "" {
		verdict.ReachedAt = r.find(h.Server).reachedAt(h.Incarnation)
	}
	return verdict, nil
}

// checkCluster refuses servers of other clusters. If this server has no history, it may have lost its disk; then it belongs
// to the cluster that knows it. Or it may be new, at an address that another cluster still dials. The servers of its own
// node table tell which is true.
func (r *Roster) checkCluster(h *Hello) error {
	switch {
	case h.empty() && r.cluster == noCluster && r.opt.NoBootstrap: // a new cluster needs every voter (rule found-together)
		return fmt.Errorf("server %d has no data, and server %d has lost that of an earlier cluster, so they start no new one; "+
			"see the first warning in the log of server %[2]d", h.Server, r.opt.Self)
	case h.empty(), h.Cluster == r.cluster:
		return nil
	case r.cluster != noCluster:
		return fmt.Errorf("server %d belongs to cluster %x, but this server to cluster %x", h.Server, h.Cluster, r.cluster)
	case h.Cluster == r.expectedCluster:
		return nil
	case h.Dialled, r.opt.Joins, len(r.inForce) > 0:
		r.expectedCluster = h.Cluster
		return nil
	case h.Server >= HelperNumbers:
		return fmt.Errorf("a command such as 'backup create' still follows cluster %x, which had this address", h.Cluster)
	case len(r.opt.Table) == 1:
		return &MisconfiguredError{fmt.Errorf("server %d of cluster %x lists this server as a member, but its data directory "+
			"is empty: start it with --join to take a new copy from the cluster, or give a new cluster another address",
			h.Server, h.Cluster)}
	}
	return &StrangerError{h.Server, h.Cluster}
}

// checkAddress refuses an empty server that has a member's number, until it has answered where that member belongs. A server
// that has data was admitted before, perhaps by a configuration that this server has missed. moved is Verdict.Moved.
func (r *Roster) checkAddress(h *Hello, claimed *parsedLine) (moved bool, err error) {
	firstAnswer := r.Answered(h.Server, h.Incarnation, h.Address)
	record := r.find(h.Server)
	if !record.relation.isMember() {
		return false, nil
	}
	if record.boundDirectory() == h.Incarnation {
		record.tableHash = h.TableHash
		return false, nil
	}
	moved = r.hasMoved(h, claimed)
	if moved {
		record.moved = claimed.dialable
	}
	// Founders greet each other at once. They have found each other by the time one of them follows.
	founding := len(r.inForce) == 0 && !h.Follows
	if h.empty() && !founding && !record.verified(h.Incarnation) {
		return moved, r.wrongAddress(h, claimed)
	}
	// Two addresses can lead to one server, and the transport stays with the first that works. So refuse that one once.
	voter := r.voter(h.Server)
	if firstAnswer && voter != nil && !record.atAddress(voter, h.Incarnation) {
		return moved, fmt.Errorf("server %d answers at %s with a new data directory; looking for it at %s too",
			h.Server, h.Address, record.lineOf(voter).dialable)
	}
	return moved, nil
}

// hasMoved reports whether a server has a new address, and the same node table as a member. Then that member's table has the
// address too. So a server that has moved gets data while the others are restarted, whichever of them leads.
func (r *Roster) hasMoved(h *Hello, claimed *parsedLine) bool {
	if h.TableHash == 0 || claimed.dialable == "" {
		return false
	}
	if slices.Contains(r.find(h.Server).expected(), claimed.dialable) {
		return false
	}
	for id, other := range r.servers {
		if id != h.Server && other.relation.isMember() && other.tableHash == h.TableHash {
			return true
		}
	}
	return false
}

// wrongAddress is the reason to refuse a server that has not answered where it belongs.
func (r *Roster) wrongAddress(h *Hello, claimed *parsedLine) error {
	if why := r.find(h.Server).problem.handshake; why != "" {
		return fmt.Errorf("server %d cannot be recognized, because the connection back to it fails: %s", h.Server, why)
	}
	where := ""
	if claimed.valid {
		where = " at " + claimed.server.ElectionAddress()
	}
	return fmt.Errorf("a server%s has the number %d, but it is not the one that answers at %s, where this cluster has server %d: "+
		"if it belongs to another cluster, correct its node table; if server %d has moved, run 'zabkeeper node replace'; "+
		"otherwise check that they can connect to that address", where, h.Server, r.find(h.Server).expected()[0], h.Server, h.Server)
}

// displaces reports whether a server may replace the connection of another data directory with the same number.
func (r *Roster) displaces(h *Hello) bool {
	record := r.find(h.Server)
	present := record.directory(h.Present)
	if record.relation == Guest && present != nil && present.unproven && !h.empty() {
		return true
	}
	switch record.preferredDirectory() {
	case h.Incarnation:
		return true
	case h.Present:
		return false
	}
	return record.verified(h.Incarnation) && !record.verified(h.Present)
}

// compareTables stops this server if it cannot go on with its node table. To found a cluster, servers must agree on the
// table. Once the cluster exists, a different one is only a request.
func (r *Roster) compareTables(h *Hello) error {
	if !h.Dialled || r.find(h.Server).listed == nil {
		return nil // only a server of the table that this one has dialled can stop it
	}
	if h.TableHash == 0 || h.TableHash == r.opt.TableHash || r.opt.TableDiffers == nil {
		return nil
	}
	differences := r.opt.TableDiffers(h.Server, h.TableText)
	if misconfigured, ok := errors.AsType[*MisconfiguredError](differences); ok {
		return misconfigured
	}
	founding := r.cluster == noCluster && h.empty()
	if differences != nil && founding {
		return &MisconfiguredError{differences}
	}
	return nil
}

// greetGuest accepts a server that is not a member if the cluster exists and the server says how to reach it. isNew is
// Verdict.NewGuest.
func (r *Roster) greetGuest(h *Hello, claimed *parsedLine) (isNew bool, err error) {
	if r.cluster == noCluster && r.expectedCluster == noCluster {
		return false, fmt.Errorf("server %d is not in the node table, and this cluster does not exist yet", h.Server)
	}
	if !claimed.valid || h.Server == 0 || claimed.server.Number != uint32(h.Server) {
		return false, fmt.Errorf("server %d is not a member; start it with --join to add it", h.Server)
	}
	pass := Pass{At: claimed.server}
	listed := r.find(h.Server).listed
	if listed != nil && claimed.dialable == "" { // it learns its address from this server
		if !listed.valid {
			return false, fmt.Errorf("server %d has no address, neither in its own node table nor in this server's", h.Server)
		}
		pass.At = listed.server
	}
	unproven := false
	switch {
	case r.mayFollow(h):
		pass.Incarnation = h.Incarnation
	case listed == nil && h.isEarlierWithoutToken():
		return false, errEarlierWithoutToken
	case !h.Follows:
		unproven = h.empty()
	case listed != nil && len(h.Proof) == 0:
		return false, r.wrongAddress(h, claimed)
	default:
		return false, &UninvitedError{Hello: h}
	}
	isNew, err = r.Admit(h.Server, pass)
	if err == nil {
		r.record(h.Server).noteDirectory(h.Incarnation).unproven = unproven
	}
	return isNew, err
}

// mayFollow reports whether a server that is not a member may get a copy of the data. For the election it needs no
// permission, because it may be a member of a configuration that this server has missed.
func (r *Roster) mayFollow(h *Hello) bool {
	if r.opt.Open || h.Permission == LetIn {
		return true
	}
	record := r.find(h.Server)
	if h.Incarnation != (zab.Incarnation{}) && h.Incarnation == record.pass.Incarnation {
		return true
	}
	return record.listed != nil && record.verified(h.Incarnation)
}

// YieldsTo reports whether this server must stop, because another one that it has dialled belongs to another cluster: it is
// alone in its own, and the other server has a lower number, or is not alone. Call it only for a server that has just
// started; a server that has run for a while keeps running in any case.
func (r *Roster) YieldsTo(id zxid.ServerID, cluster [16]byte) bool {
	alone := len(r.inForce) == 1 && len(r.inForce[0].Members) == 1
	if !alone || r.find(id).listed == nil {
		return false
	}
	if cluster == noCluster || cluster == r.cluster {
		return false
	}
	r.record(id).otherCluster = cluster
	for otherID, other := range r.servers {
		if otherID != id && other.otherCluster == cluster {
			return true
		}
	}
	return id < r.opt.Self
}
