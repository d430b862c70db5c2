package server

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
)

func (f Flags) joinRequest() join.Request {
	return join.Request{
		ID:           f.ID,
		IDSet:        f.IDSet,
		Host:         f.Host,
		Ports:        f.Ports,
		AllAddresses: f.AllAddresses,
		Token:        join.GivenToken{Text: f.Token, File: f.TokenFile},
	}
}

// readJoinSettings adds the settings 'join', 'join_token' and 'id' to what the flags ask for. It uses 'id' only if
// the settings have 'join' too. With the flag --join alone, it ignores 'id', because the settings file may be a copy of
// another server's.
func (p *Plan) readJoinSettings(c *config.Config) error {
	if c.Join != "" && c.Nodes != "" {
		return errors.New("join cannot be combined with nodes, because the cluster provides the list of members; remove one of them")
	}
	p.decided.cluster = cmp.Or(p.decided.cluster, c.Join)
	if !p.Joins() && c.JoinToken != "" {
		return errors.New("join_token can only be used with join")
	}
	if c.Join != "" && c.Numbered {
		p.asked.ID = c.ID // --id, if given, has already overridden c.ID
		p.asked.IDSet = true
	}
	if c.JoinToken != "" {
		p.asked.Token.Text = cmp.Or(p.flags.Token, os.Getenv(TokenVariable), c.JoinToken)
	}
	return nil
}

// joinedTable returns the node table that the server stored when it joined, or nil. Its first row is the server's own.
func (p *Plan) joinedTable(c *config.Config) (*config.Table, error) {
	if p.flags.Nodes != "" {
		return nil, errors.New("--join cannot be combined with a node table, because the cluster provides the list of members")
	}
	t, err := p.readJoinedTable(c.Data)
	if t == nil {
		return nil, err
	}
	for i := range t.Rows {
		if t.Rows[i].Line == 1 {
			c.ID = t.Rows[i].ID
		}
	}
	if p.asked.ID != 0 && p.asked.ID != c.ID {
		return nil, fmt.Errorf("--id %d: this data directory belongs to server %d, see %s", p.asked.ID, c.ID, t.Name)
	}
	return t, nil
}

func (p *Plan) readJoinedTable(data string) (*config.Table, error) {
	if p.decided.table != nil {
		return config.ParseTable("the members of "+p.decided.cluster+" and this server", p.decided.table)
	}
	return join.Files{Data: data}.ReadStoredTable()
}

func (p *Plan) joinFiles() join.Files { return join.Files{Data: p.Config.Data} }

// explainLostAddress adds advice to an error that says that a joined server's machine no longer has the address with
// which the server joined. It returns other errors unchanged.
func (p *Plan) explainLostAddress(err error) error {
	op, ok := errors.AsType[*net.OpError](err)
	if !p.Joins() || !ok || op.Addr == nil || !errno.Is(err, syscall.EADDRNOTAVAIL) {
		return err
	}
	own := p.ownRow()
	if own == nil || !strings.HasPrefix(op.Addr.String(), net.JoinHostPort(own.Host, "")) {
		return err
	}
	return fmt.Errorf("cannot listen on %s: this server has joined with that address, but this machine does not have it; "+
		"behind NAT, add --all-addresses; "+
		"if the address has changed, delete %s, start the server again, and run 'zabkeeper node replace' with its new address",
		op.Addr, p.joinFiles().DescribeTablePaths())
}

// ignoredJoinFlagWarnings warns if a server joins with a zoo.cfg that does not describe it. Operators may pass a member's
// zoo.cfg to give the new server its login, but that file also decides the server's number and addresses.
func (p *Plan) ignoredJoinFlagWarnings() config.Problems {
	own := p.ownRow()
	if !p.Joins() || own == nil {
		return nil
	}
	otherHost := p.flags.Host != "" && p.flags.Host != own.Host
	if len(p.Table.Rows) > 1 && !otherHost && len(p.flags.Ports) == 0 {
		return nil
	}
	return config.Problems{{
		File:  p.flags.ZooCfg,
		Value: "--join",
		What:  "the members and this server's address come from the zoo.cfg, not from the cluster, --host or --ports",
		Fix:   "copy a member's zoo.cfg, add a line server.N for the new server, and write N to its myid",
	}}
}
