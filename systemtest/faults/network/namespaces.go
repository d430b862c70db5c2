//go:build linux

package network

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// All servers use the same ports, because each has its own address.
const (
	serverPort  = 2888
	leaderPort  = 3888
	clientPort  = 2181
	namesPrefix = "zkf"
	// subnets is how many /24 networks there are in 198.18.0.0/15, which is reserved for tests.
	subnets = 512
)

// networks counts the networks of this process, for their names.
var networks atomic.Int64

// Namespaces is a network with a namespace for each server.
type Namespaces struct {
	fail    func(error) // ends the test, or sets err
	err     error
	servers int    // the number of servers
	name    string // the bridge's name; each namespace appends its server's number
	subnet  string // the first three numbers of its addresses
	cuts    []Cut
	loss    int // in percent
	delays  [membersMax]time.Duration
	frames  *frameSwitch // nil with a bridge
}

// Need skips the test on a machine where Namespaces do not work. In CI, the test fails instead.
func Need(t testing.TB) {
	t.Helper()
	if what := missingRequirement(); what != "" {
		processes.Need(t, what, false)
	}
}

var programs = []string{"ip", "nft", "nsenter"}

var missingRequirement = sync.OnceValue(func() string {
	if what := processes.Lacking(programs...); what != "" {
		return what
	}
	name := fmt.Sprintf("%sp%d", namesPrefix, os.Getpid())
	if _, err := processes.Command("", "ip", "netns", "add", name); err != nil {
		return "network namespaces: " + err.Error()
	}
	defer func() { _, _ = processes.Command("", "ip", "netns", "del", name) }()
	const rule = "table inet probe { chain input { type filter hook input priority 0; " +
		"numgen random mod 100 < 1 drop; }; }\n"
	if _, err := processes.Command(rule, "nsenter", "--net=/run/netns/"+name, "nft", "-f", "-"); err != nil {
		return "nftables: " + err.Error()
	}
	return ""
})

// NewNamespaces creates a network for n servers. If delayable is set, it can delay packets, and supports Shape.
func NewNamespaces(t testing.TB, n int, delayable bool) *Namespaces {
	t.Helper()
	s := &Namespaces{fail: func(err error) { t.Fatal(err) }, servers: n}
	t.Cleanup(s.Close)
	s.create(delayable)
	return s
}

// Open creates a delayable network for a program that is not a test. It supports Specs, Shape and Close.
func Open(n int) (*Namespaces, error) {
	if what := missingRequirement(); what != "" {
		return nil, fmt.Errorf("cannot create a network: no %s", what)
	}
	s := &Namespaces{servers: n}
	s.fail = func(err error) { s.err = cmp.Or(s.err, err) }
	s.create(true)
	if s.err != nil {
		s.Close()
		return nil, s.err
	}
	return s, nil
}

func (s *Namespaces) create(delayable bool) {
	sweep()
	s.name = fmt.Sprintf("%s%d.%d", namesPrefix, os.Getpid(), networks.Add(1))
	if delayable {
		s.frames = &frameSwitch{done: make(chan struct{})}
		s.tap(Clients, "")
	} else {
		s.run("ip", "link", "add", s.name, "type", "bridge", "mcast_snooping", "0")
	}
	s.claimSubnet()
	s.run("ip", "link", "set", s.name, "address", macAddress(Clients), "up")
	for id := 1; id <= s.servers; id++ {
		s.add(id)
		s.run("ip", "neigh", "replace", s.host(id), "lladdr", macAddress(id), "nud", "permanent", "dev", s.name)
	}
}

// claiming serializes claimSubnet, because scenarios run in parallel.
var claiming sync.Mutex

// claimSubnet takes the first free subnet. The address of the bridge marks it as taken.
func (s *Namespaces) claimSubnet() {
	claiming.Lock()
	defer claiming.Unlock()
	for i := range subnets {
		k := (os.Getpid() + i) % subnets
		subnet := fmt.Sprintf("198.%d.%d", 18+k/256, k%256)
		taken := false
		addresses, _ := net.InterfaceAddrs()
		for _, a := range addresses {
			taken = taken || strings.HasPrefix(a.String(), subnet+".")
		}
		if taken {
			continue
		}
		s.subnet = subnet
		s.run("ip", "addr", "add", s.host(Clients)+"/24", "dev", s.name)
		return
	}
	s.fail(errors.New("every test network is in use"))
}

func (s *Namespaces) add(id int) {
	ns := s.namespace(id)
	s.run("ip", "netns", "add", ns)
	if s.frames != nil {
		s.tap(id, ns)
	} else {
		outside := fmt.Sprintf("%s-%d", s.name, id)
		s.run("ip", "link", "add", outside, "type", "veth", "peer", "name", "inside", "netns", ns)
		s.run("ip", "link", "set", outside, "master", s.name, "up")
	}
	s.run("ip", "-n", ns, "link", "set", "inside", "address", macAddress(id), "up")
	s.run("ip", "-n", ns, "link", "set", "lo", "up")
	s.run("ip", "-n", ns, "addr", "add", s.host(id)+"/24", "dev", "inside")
	// Choose the congestion control explicitly, so that results do not depend on the machine's default.
	if s.frames != nil {
		s.run("ip", "-n", ns, "route", "change", s.subnet+".0/24", "dev", "inside", "congctl", "cubic")
	}
	for other := 0; other <= s.servers; other++ {
		if other != id {
			s.run("ip", "-n", ns, "neigh", "replace", s.host(other), "lladdr", macAddress(other), "nud", "permanent",
				"dev", "inside")
		}
	}
	s.rules("add table inet faults\nadd chain inet faults input { type filter hook input priority 0; }\n", id)
}

// host returns the address of a server or, for Clients, of the host.
func (s *Namespaces) host(id int) string {
	if id == Clients {
		return s.subnet + ".254"
	}
	return fmt.Sprintf("%s.%d", s.subnet, id)
}

// ClientHost returns the address at which the servers see this process, and the programs that it starts outside their namespaces.
func (s *Namespaces) ClientHost() string { return s.host(Clients) }

// macAddress returns a locally administered hardware address.
func macAddress(id int) string { return fmt.Sprintf("02:7a:6b:00:00:%02x", id+1) }

func (s *Namespaces) namespace(id int) string { return fmt.Sprintf("%s-%d", s.name, id) }

// Enter returns a command that runs a program in a server's namespace. It does not use "ip netns exec", which would
// also copy the mounts, and so keep file systems mounted.
func (s *Namespaces) Enter(id int) []string {
	return []string{"nsenter", "--net=/run/netns/" + s.namespace(id)}
}

// Specs implements Network.
func (s *Namespaces) Specs() (specs []processes.Spec) {
	for id := 1; id <= s.servers; id++ {
		specs = append(specs, processes.Spec{Host: s.host(id),
			Ports: [3]int{serverPort, leaderPort, clientPort}, Command: s.Enter(id)})
	}
	return specs
}

// Set implements Network.
func (s *Namespaces) Set(cuts ...Cut) {
	s.cuts = cuts
	s.apply()
}

// Lose drops a percentage of the packets between servers.
func (s *Namespaces) Lose(percent int) {
	s.loss = percent
	s.apply()
}

// Delay delays everything that a server sends to other servers or receives from them. The network must have been created as delayable.
func (s *Namespaces) Delay(id int, d time.Duration) {
	s.delays[id] = d
	s.Shape(func(from, to int) Link { return Link{Delay: s.delays[from] + s.delays[to]} })
}

func (s *Namespaces) apply() {
	for id := 1; id <= s.servers; id++ {
		rules := "flush chain inet faults input\n"
		rule := func(format string, args ...any) {
			rules += "add rule inet faults input " + fmt.Sprintf(format, args...) + "\n"
		}
		for _, c := range s.cuts {
			from := s.host(c.From)
			switch {
			case c.To != id:
			case c.Port == BothPorts:
				rule("ip saddr %s drop", from)
			default:
				port := map[Port]int{ServerPort: serverPort, LeaderPort: leaderPort}[c.Port]
				rule("ip saddr %s tcp dport %d drop", from, port)
				rule("ip saddr %s tcp sport %d drop", from, port)
			}
		}
		if s.loss > 0 {
			rule("ip saddr %s.1-%s.%d numgen random mod 100 < %d drop", s.subnet, s.subnet, s.servers, s.loss)
		}
		s.rules(rules, id)
	}
}

func (s *Namespaces) rules(text string, id int) {
	if _, err := processes.Command(text, append(s.Enter(id), "nft", "-f", "-")...); err != nil {
		s.fail(fmt.Errorf("%w\n%s", err, text))
	}
}

func (s *Namespaces) run(args ...string) {
	if _, err := processes.Command("", args...); err != nil {
		s.fail(err)
	}
}

// Close removes the network.
func (s *Namespaces) Close() {
	if s.frames != nil {
		s.frames.close()
	}
	removeNetwork(s.name)
}

func removeNetwork(name string) {
	names, _ := filepath.Glob("/run/netns/" + name + "-*")
	for _, ns := range names {
		_, _ = processes.Command("", "ip", "netns", "del", filepath.Base(ns))
	}
	_, _ = processes.Command("", "ip", "link", "del", name)
}

// sweep removes the networks of processes that no longer run.
func sweep() {
	names, _ := filepath.Glob("/run/netns/" + namesPrefix + "*")
	links, _ := net.Interfaces()
	for _, l := range links {
		names = append(names, l.Name)
	}
	for _, name := range names {
		network, _, _ := strings.Cut(filepath.Base(name), "-")
		if processes.Abandoned(network, namesPrefix) {
			removeNetwork(network)
		}
	}
}
