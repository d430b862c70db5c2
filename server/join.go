package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/names"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// joinedTable returns the node table that the server stored when it joined, or nil. Its first row is the server's own.
func (f Flags) joinedTable(c *config.Config) (*config.Table, error) {
	if f.Nodes != "" {
		return nil, errors.New("--join cannot be combined with a node table, because the cluster provides the list of members")
	}
	t, err := config.LoadTable(joinedTable.find(c.Data))
	if c.Data == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for i := range t.Rows {
		if t.Rows[i].Line == 1 {
			c.ID = t.Rows[i].ID
		}
	}
	if f.ID != 0 && f.ID != c.ID {
		return nil, fmt.Errorf("--id %d: this data directory belongs to server %d, see %s", f.ID, c.ID, t.Name)
	}
	return t, nil
}

// resolveToStart is Resolve for a server that starts now. If it has yet to join, it does so, because the cluster decides its number
// and ports.
func resolveToStart(ctx context.Context, f Flags) (*Plan, error) {
	p, err := Resolve(f)
	if err == nil && p.Table == nil {
		if err = f.join(ctx, p.Config); err == nil {
			f.Data = p.Config.Data
			p, err = Resolve(f)
		}
	}
	if err == nil {
		err = p.refuseZooKeeperData()
	}
	return p, err
}

var errNoAnswer = errors.New("no server answers")

// join asks the cluster for its members, and stores a node table with them and a row for this server in c.Data.
func (f Flags) join(ctx context.Context, c *config.Config) error {
	at, err := f.Find(f.Join)
	if err != nil {
		return err
	}
	self, err := serverOf(ctx, at.Addresses())
	if err != nil {
		if remote.Mute(err) {
			err = fmt.Errorf("%w; if clients need TLS there, set $ZABKEEPER_CA and $ZABKEEPER_CERT", err)
		}
		return fmt.Errorf("%w at %s: %w", errNoAnswer, f.Join, err)
	}
	if err := f.checkClientRules(*c, self); err != nil && !f.helper {
		return err
	}
	token, number, err := f.firstToken(ctx, at)
	if err != nil {
		return err
	}
	f.ID = cmp.Or(f.ID, number)
	if err = f.writeTable(ctx, self, c); err == nil && token != "" {
		err = joinedToken.write(c.Data, []byte(token))
	}
	return err
}

// startingTime is how long a cluster may need to start, if it was started just before the command that joins it.
const startingTime = 3 * time.Second

// serverOf returns the first server that this machine can follow.
func serverOf(ctx context.Context, addresses []string) (*remote.Self, error) {
	for began := time.Now(); ; time.Sleep(invitePause) {
		var problems []error
		for _, address := range addresses {
			self, err := remote.AskSelf(ctx, address)
			if err == nil {
				err = reachable(ctx, self)
			}
			if err == nil {
				return self, nil
			}
			problems = append(problems, err)
		}
		if time.Since(began) > startingTime || ctx.Err() != nil {
			return nil, errors.Join(problems...)
		}
	}
}

// reachable returns an error if the server was started without a node table, and this program runs on another machine or outside its
// container.
func reachable(ctx context.Context, self *remote.Self) error {
	servers := self.Ensemble()
	switch {
	case len(servers) == 0:
		return fmt.Errorf("%s has no ports for other servers; start it with a node table", self.Address)
	case len(self.Members) > 0:
		return nil
	}
	conn, err := names.DialWithin(ctx, remote.AskTime, servers[0].ElectionAddress())
	if err != nil {
		return fmt.Errorf("%s was started without a node table, so that only programs on its machine can follow it: "+
			"run this command there, or start the server with a node table", self.Address)
	}
	return conn.Close()
}

// writeTable writes the node table of a server that joins for the first time.
func (f Flags) writeTable(ctx context.Context, self *remote.Self, c *config.Config) error {
	own := config.Row{ID: f.ID, Weight: 1}
	if own.ID == 0 { // without an invitation, none is reserved
		own.ID = freeNumber(ctx, self)
	}
	var others []config.Row
	for _, s := range self.Ensemble() {
		if s.Number == own.ID {
			return fmt.Errorf("--id %d: this number belongs to server %s; omit --id to get a free one", own.ID, s.String())
		}
		others = append(others, config.RowOf(&s))
	}
	if err := f.chooseAddress(self, &own); err != nil {
		return err
	}
	if c.Data == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return fmt.Errorf("--data is required, because there is no home directory: %w", err)
		}
		c.Data = filepath.Join(home, fmt.Sprintf(".zabkeeper-%d", own.ID))
	}
	t := config.Table{Rows: append([]config.Row{own}, others...)}
	return joinedTable.write(c.Data, []byte(t.Text()+"# Written when this server joined its cluster. The first row is its own.\n"+
		"# Once it is a member, the configuration in the log applies instead.\n"))
}

// freeNumber returns a number above those of all members and joined servers.
func freeNumber(ctx context.Context, self *remote.Self) uint32 {
	highest := self.Number
	for _, s := range self.Ensemble() {
		highest = max(highest, s.Number)
		if s.Number == self.Leader && self.Leader != self.Number {
			if leader, err := remote.AskSelf(ctx, s.ClientAddress()); err == nil {
				self = leader
			}
		}
	}
	for _, f := range self.Followers {
		if f.Number < replica.HelperNumbers {
			highest = max(highest, f.Number)
		}
	}
	return highest + 1
}

// chooseAddress chooses the address and ports of the new server. Without flags, it uses the address from which this
// machine reaches the cluster, and the ports of the cluster's servers, or free ones if those are taken.
func (f Flags) chooseAddress(self *remote.Self, own *config.Row) error {
	servers := self.Ensemble()
	own.Host = f.Host
	if own.Host == "" {
		conn, err := names.DialWithin(context.Background(), remote.AskTime, self.Address)
		if err != nil {
			return err
		}
		own.Host, _, _ = net.SplitHostPort(conn.LocalAddr().String())
		_ = conn.Close()
	}
	ports := f.Ports
	if len(ports) == 0 {
		ports = []int{0, 0, 0}
	}
	if len(f.Ports) == 0 && (!f.helper || !besideMember(servers)) { // firewalls know the usual ports
		for _, s := range servers {
			if s.Number == self.Number {
				ports = []int{int(s.ElectionPort), int(s.QuorumPort), int(s.ClientPort)}
			}
		}
	}
	if len(ports) != 3 {
		return fmt.Errorf("--ports has %d numbers, but needs three: server_port,leader_port,client_port", len(ports))
	}
	for i, chosen := range []*uint16{&own.ServerPort, &own.LeaderPort, &own.ClientPort} {
		port, err := bindable(own.Host, ports[i], len(f.Ports) > 0)
		if err != nil {
			return err
		}
		*chosen = port
	}
	return nil
}

// bindable returns port if this host can listen on it. Otherwise it returns an error if the user asked for
// that port, or else a free one.
func bindable(host string, port int, asked bool) (uint16, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil && asked {
		return 0, fmt.Errorf("--ports: %w", err)
	}
	if err != nil {
		if l, err = net.Listen("tcp", net.JoinHostPort(host, "0")); err != nil {
			return 0, fmt.Errorf("--host %s: %w", host, err)
		}
	}
	return l.Addr().(*net.TCPAddr).AddrPort().Port(), l.Close()
}
