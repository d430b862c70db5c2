package server

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/textfile"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// In a zoo.cfg, a server's own line says where it listens, and the others' lines say how they dial it. Behind NAT or mapped ports,
// the two differ, and the server continues with the others' line; see docs/decisions/0039.

// ownLineFile is in the data directory of a server whose own line has proved to be only for listening. It has that line's addresses.
const ownLineFile = "listens-at"

func listenAddresses(r *config.Row) string { return r.LeaderAddress() + " " + r.ServerAddress() + "\n" }

// readOwnLine remembers the addresses that zoo.cfg has for this server, and whether an earlier run has found them to be only for
// listening. If an operator has edited them since, the server has moved.
func (p *Plan) readOwnLine() {
	if own := p.own(); own != nil {
		p.written = listenAddresses(own)
		noted, _ := textfile.Read(filepath.Join(p.Config.Data, ownLineFile)) // most servers have none
		p.listensOnly = string(noted) == p.written
	}
}

// tableDiffers returns what compares another server's table with this one's. The caller stops the server for any difference while
// there is no cluster, and for a replica.MisconfiguredError also later. So in a cluster, a new line means that the server has moved.
func (p *Plan) tableDiffers(founding bool) func(zxid.ServerID, string) error {
	t, id, learned := p.Table, p.Config.ID, p.learned
	mayLearn := founding || p.listensOnly
	return func(server zxid.ServerID, text string) error {
		err := t.Compare(id, uint32(server), text)
		if known, is := errors.AsType[*config.KnownAsError](err); is {
			return &replica.MisconfiguredError{Err: known}
		}
		other, is := errors.AsType[*config.OwnLineError](err)
		switch {
		case is && learned: // the others disagree about this server
			return other.Differences
		case is && mayLearn:
			return &replica.MisconfiguredError{Err: other}
		}
		return err
	}
}

// learnAddress gives this server the address that the others have for it, if err has one. It reports whether it did.
func (p *Plan) learnAddress(err error, log zerolog.Logger) bool {
	c, own := p.Config, p.own()
	if known, is := errors.AsType[*config.KnownAsError](err); is {
		log.Info().Str("host", known.Host).Msg("zoo.cfg has no address for this server; using the one that the other servers have")
		own.Host = known.Host
		c.ListenOnAll = true
		return true
	}
	other, is := errors.AsType[*config.OwnLineError](err)
	if !is {
		return false
	}
	listens := own.Host
	if c.ListenOnAll {
		listens = ""
	}
	c.ServerAddress = net.JoinHostPort(listens, strconv.Itoa(int(own.ServerPort)))
	c.LeaderAddress = net.JoinHostPort(listens, strconv.Itoa(int(own.LeaderPort)))
	other.Apply(own)
	p.learned = true
	log.Info().Str("line", own.Server().Line()).Str("listening", c.LeaderAddress+" "+c.ServerAddress).
		Msg("the other servers have another line for this one, as behind NAT; using theirs, and listening as zoo.cfg says")
	if err := os.WriteFile(filepath.Join(c.Data, ownLineFile), []byte(p.written), 0o644); err != nil {
		log.Warn().Err(err).Msg("after a restart, this server will take the difference for a move")
	}
	return true
}
