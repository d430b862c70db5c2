package server

import (
	"errors"
	"net"
	"path/filepath"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// In a zoo.cfg, a server's own line says where it listens. The line for that server in the other servers' files says
// where they dial it. Behind NAT or mapped ports, the two lines differ, and the server adopts the line that the others
// have (design note "A server listens where its own line says").

// ownLineFile exists in the data directory of a server that has learned that its own line in zoo.cfg only says where it
// listens. It holds that line's addresses.
const ownLineFile = "listens-at"

// ownLine is what a server knows about its own line.
type ownLine struct {
	addresses   string // those in the line
	listensOnly bool   // an earlier run has found that the other servers dial different addresses
	learned     bool   // Plan.Table now has the addresses that the other servers dial
}

func listenAddresses(r *config.Row) string {
	return r.LeaderAddress() + " " + r.ElectionAddress() + "\n"
}

// readOwnServerLine remembers the addresses that zoo.cfg has for this server. It also remembers whether an earlier run has
// found that the server only listens at those addresses, and that the other servers dial different ones. If an operator
// has edited the addresses since that run, the finding no longer applies, and the server counts as moved to a new
// address.
func (p *Plan) readOwnServerLine() {
	if own := p.ownRow(); own != nil {
		p.ownLine.addresses = listenAddresses(own)
		stored, _ := textfile.Read(filepath.Join(p.Config.Data, ownLineFile)) // most servers have no such file
		p.ownLine.listensOnly = string(stored) == p.ownLine.addresses
	}
}

// peerTableChecker returns a function that compares another server's node table with this server's.
//
// Before the cluster is bootstrapped, any error from that function stops the server. Afterwards, only a
// replica.MisconfiguredError does. So in an existing cluster, a changed line means that the server has moved.
func (p *Plan) peerTableChecker(bootstrapping bool) func(zxid.ServerID, string) error {
	t, id, learned := p.Table, p.Config.ID, p.ownLine.learned
	mayLearn := bootstrapping || p.ownLine.listensOnly
	return func(server zxid.ServerID, text string) error {
		err := t.Compare(id, uint32(server), text)
		if known, ok := errors.AsType[*config.KnownAsError](err); ok {
			return &replica.MisconfiguredError{Err: known}
		}
		other, ok := errors.AsType[*config.OwnLineError](err)
		switch {
		// This server has already adopted one server's line for itself, and now another server has a different one. So
		// the others disagree, and it returns the differences as a plain error.
		case ok && learned:
			return other.Differences
		case ok && mayLearn:
			return &replica.MisconfiguredError{Err: other}
		}
		return err
	}
}

// adoptAddressFromPeers adopts the address that the other servers have for this server, if err contains such an address. It
// reports whether it did.
func (p *Plan) adoptAddressFromPeers(err error, log zerolog.Logger) bool {
	c, own := p.Config, p.ownRow()
	if known, ok := errors.AsType[*config.KnownAsError](err); ok {
		log.Info().Str("host", known.Host).Msg("zoo.cfg has no address for this server; using the one that the other servers have")
		own.Host = known.Host
		c.ListenOnAll = true
		return true
	}
	other, ok := errors.AsType[*config.OwnLineError](err)
	if !ok {
		return false
	}
	listenHost := own.Host
	if c.ListenOnAll {
		listenHost = ""
	}
	c.ElectionAddress = net.JoinHostPort(listenHost, strconv.Itoa(int(own.ElectionPort)))
	c.LeaderAddress = net.JoinHostPort(listenHost, strconv.Itoa(int(own.LeaderPort)))
	other.Apply(own)
	p.ownLine.learned = true
	log.Info().Str("line", own.Server().Line()).Str("listening", c.LeaderAddress+" "+c.ElectionAddress).
		Msg("the other servers have another line for this one, as behind NAT; using theirs, and listening as zoo.cfg says")
	if err := atomicfile.WriteFile(filepath.Join(c.Data, ownLineFile), []byte(p.ownLine.addresses), 0o644); err != nil {
		log.Warn().Err(err).Msg("after a restart, this server will take the difference for a move")
	}
	return true
}
