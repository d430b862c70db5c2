package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The limits of a node table.
const (
	ServerNumberMax = 1<<31 - 1
	RowsMax         = 1000
	PriorityMax     = 100
	TableBytesMax   = 64 << 10 // servers send the table in every handshake
)

// Row is one server of the node table.
type Row struct {
	ID           uint32 // never 0; see Number
	Host         string // IP address or host name
	ElectionPort uint16 // election
	LeaderPort   uint16 // replication
	ClientPort   uint16 // 0 if unknown
	AdminPort    uint16 // 0 if unknown
	Observer     bool
	Weight       int // 1 by default
	Group        int // 0 for none
	Priority     int // 0 by default; not in Text, because a server uses only its own
	Line         int // in the file

	isZero bool // the node table gives the server the number 0
	valid  bool // parsing the row has found no problem
	// Only a zoo.cfg sets these: the host for clients if it differs from Host, and the host and port for clients with
	// TLS.
	clientHost, secureHost string
	securePort             uint16
}

// ConfiguredID returns the server's number as the node table has it. That is ID, except for server 0, whose ID is
// wire.NumberOfZero.
func (r *Row) ConfiguredID() uint32 {
	if r.isZero {
		return 0
	}
	return r.ID
}

// ElectionAddress returns the address for election messages.
func (r *Row) ElectionAddress() string { return r.address(r.ElectionPort) }

// LeaderAddress returns where followers connect while this server leads.
func (r *Row) LeaderAddress() string { return r.address(r.LeaderPort) }

// ClientAddress returns where clients connect.
func (r *Row) ClientAddress() string {
	return net.JoinHostPort(r.ClientHost(), strconv.Itoa(int(r.ClientPort)))
}

// ClientHost returns the host for clients, which can be another one than for servers.
func (r *Row) ClientHost() string { return r.orOwnHost(r.clientHost) }

// orOwnHost returns the host of a port for clients, or the server's host if that port is open on all addresses.
func (r *Row) orOwnHost(host string) string {
	if host == "" || (wire.EnsembleAddress{Host: host}).Anywhere() {
		return r.Host
	}
	return host
}

// isUnspecified reports whether the row has an unspecified address, such as 0.0.0.0, which others cannot
// dial.
func (r *Row) isUnspecified() bool { return wire.EnsembleAddress{Host: r.Host}.Anywhere() }

// RowOf converts a ZooKeeper server line to a row. RowOf and Row.Server are the only conversions between the two types.
func RowOf(s *wire.EnsembleServer) Row {
	return Row{ID: s.Number, Host: s.Host, ElectionPort: s.ElectionPort, LeaderPort: s.QuorumPort, Observer: s.Observer,
		ClientPort: s.ClientPort, clientHost: s.ClientHost, secureHost: s.SecureHost, securePort: s.SecurePort, Weight: 1, valid: true}
}

// Server returns the row as in ZooKeeper's server.N lines and /zookeeper/config.
func (r *Row) Server() *wire.EnsembleServer {
	s := &wire.EnsembleServer{Number: r.ID, Host: r.Host, QuorumPort: r.LeaderPort, ElectionPort: r.ElectionPort, Observer: r.Observer}
	if r.ClientPort != 0 {
		s.ClientHost, s.ClientPort = r.ClientHost(), r.ClientPort
	}
	if r.securePort != 0 {
		s.SecureHost, s.SecurePort = r.orOwnHost(r.secureHost), r.securePort
	}
	return s
}

func (r *Row) address(port uint16) string { return net.JoinHostPort(r.Host, strconv.Itoa(int(port))) }

// Table is the node table. Its rows are sorted by ID.
type Table struct {
	Name     string // the file
	Rows     []Row
	Warnings []Problem

	fromZooCfg bool // the rows are the server lines of a zoo.cfg
}

// Row returns the row of a server, or nil if there is none.
func (t *Table) Row(id uint32) *Row {
	i, found := slices.BinarySearchFunc(t.Rows, id, func(r Row, id uint32) int { return int(int64(r.ID) - int64(id)) })
	if !found {
		return nil
	}
	return &t.Rows[i]
}

// HasZero reports whether the node table has a server 0. For a zoo.cfg, see Config.ServerZero.
func (t *Table) HasZero() bool {
	row := t.Row(wire.NumberOfZero)
	return row != nil && row.isZero
}

// Lines returns the rows as server lines. Unlike Row.Server, it includes a host for clients only if the operator
// wrote one.
func (t *Table) Lines() []wire.EnsembleServer {
	var lines []wire.EnsembleServer
	for i := range t.Rows {
		if r := &t.Rows[i]; r.ElectionPort != 0 {
			line := r.Server()
			line.ClientHost, line.SecureHost = r.clientHost, r.secureHost
			lines = append(lines, *line)
		}
	}
	return lines
}

// NumberOf returns the number of the only row with one of the given host names or addresses. It
// returns 0 if there is no such row or more than one. A host name without a domain also matches a name
// with a domain in the table.
func (t *Table) NumberOf(hosts []string) (id uint32) {
	for i := range t.Rows {
		r := &t.Rows[i]
		if !slices.ContainsFunc(hosts, func(host string) bool {
			host = strings.ToLower(host)
			return host == r.Host || strings.HasPrefix(r.Host, host+".") && !isAddress(r.Host)
		}) {
			continue
		}
		if id != 0 {
			return 0
		}
		id = r.ID
	}
	return id
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

func (t *Table) numbers() string {
	var all []string
	for _, r := range t.Rows {
		all = append(all, strconv.Itoa(int(r.ConfiguredID())))
	}
	return strings.Join(all, ", ")
}

// LoadTable reads a node table from a file.
func LoadTable(path string) (*Table, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	t, err := ParseTable(path, text)
	return t, orOtherKind(err, path, text, "--nodes")
}

// ParseTable parses a node table. Each line has a server's number, address, server_port, leader_port
// and client_port, and optional words like role=observer. "#" starts a comment. Fields may be in
// brackets, as some documents write them. A port can be "-": an unknown client_port, or the server_port
// and leader_port of a standalone server. The table may come from a spreadsheet. A returned error is always of type Problems.
func ParseTable(name string, text []byte) (*Table, error) {
	t, err := parseTable(name, text)
	if err != nil {
		return nil, err
	}
	var problems Problems
	for i := range t.Rows {
		if r := &t.Rows[i]; r.isUnspecified() {
			problems.add(name, r.Line, r.Host, "other servers cannot connect to this address", "write the address of the host")
		}
	}
	if err := problems.orNil(); err != nil {
		return nil, err
	}
	return t, nil
}

// parseTable is ParseTable, but accepts unspecified addresses such as 0.0.0.0, which a zoo.cfg may
// contain.
func parseTable(name string, text []byte) (*Table, error) {
	if len(text) > TableBytesMax {
		return nil, Problems{{File: name, What: fmt.Sprintf("the file has %d bytes, the limit is %d", len(text),
			TableBytesMax), Fix: "is this the node table?"}}
	}
	t := &Table{Name: name}
	var problems Problems
	lineNumber := 0
	for line := range strings.Lines(string(text)) {
		lineNumber++
		line, _, _ = strings.Cut(line, "#")
		if fields := strings.FieldsFunc(line, isSeparator); len(fields) > 0 {
			t.Rows = append(t.Rows, parseRow(name, lineNumber, fields, &problems))
		}
	}
	t.check(&problems)
	if len(problems) > 0 {
		return nil, problems
	}
	return t, nil
}

// isSeparator reports whether a character separates fields. Spreadsheets write commas or semicolons, and quotation marks.
func isSeparator(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;"`, r) }

func parseRow(name string, line int, fields []string, problems *Problems) Row {
	r := Row{Weight: 1, Line: line}
	before := len(*problems)
	required := [...]string{"server number", "IP", "server_port", "leader_port", "client_port"}
	for i, what := range required {
		if i >= len(fields) || strings.Contains(fields[i], "=") {
			problems.add(name, line, strings.Join(fields, " "), what+" is missing",
				"write: number IP server_port leader_port client_port")
			return r
		}
		f := strings.Trim(fields[i], "[]")
		switch i {
		case 0:
			r.ID = parseNumber(f)
			if r.ID == 0 {
				problems.add(name, line, fields[i], "not a server number",
					fmt.Sprintf("write a number from 0 to %d, or # before a heading", ServerNumberMax))
				if !strings.ContainsAny(strings.Join(fields, ""), "0123456789") {
					return r // a heading; do not report its other words as mistakes
				}
			}
			r.isZero = r.ID != 0 && strings.Trim(f, "0") == ""
		case 1:
			r.Host = parseHost(name, line, f, problems)
		default:
			*[]*uint16{&r.ElectionPort, &r.LeaderPort, &r.ClientPort}[i-2] = parsePort(name, line, fields[i], what, problems)
		}
	}
	seen := map[string]bool{}
	for _, word := range fields[len(required):] {
		key, _, _ := strings.Cut(word, "=")
		if seen[key] {
			problems.add(name, line, word, key+" appears twice", "remove one of them")
		}
		seen[key] = true
		r.parseWord(name, line, word, problems)
	}
	if r.Observer && r.Priority > 0 {
		problems.add(name, line, fmt.Sprintf("priority=%d", r.Priority), "an observer never leads", "remove it")
	}
	r.valid = len(*problems) == before
	return r
}

func parseHost(name string, line int, s string, problems *Problems) string {
	if a, err := netip.ParseAddr(s); err == nil {
		return a.String()
	}
	bad := strings.IndexFunc(s, func(r rune) bool {
		return r != '-' && r != '.' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
	if s == "" || bad >= 0 || len(s) > 253 || strings.Trim(s, "0123456789.") == "" {
		problems.add(name, line, s, "not an IP address or host name", "write an address like 10.0.0.1")
	}
	return strings.ToLower(s)
}

func parsePort(name string, line int, s, what string, problems *Problems) uint16 {
	if s == "-" && what != "admin" {
		return 0
	}
	n, err := strconv.ParseUint(strings.Trim(s, "[]"), 10, 16)
	if err != nil || n == 0 {
		problems.add(name, line, s, "not a port for "+what, "write a number from 1 to 65535")
		return 0
	}
	return uint16(n)
}

func (r *Row) parseWord(name string, line int, word string, problems *Problems) {
	key, value, _ := strings.Cut(word, "=")
	number := func(lowest, highest uint64) int {
		n, err := strconv.ParseUint(value, 10, 31)
		if err != nil || n < lowest || n > highest {
			problems.add(name, line, word, "out of range", fmt.Sprintf("write a number from %d to %d", lowest, highest))
		}
		return int(n)
	}
	switch key {
	case "role":
		r.Observer = value == "observer"
		if value != "observer" && value != "voter" {
			problems.add(name, line, word, "unknown role", "write role=voter or role=observer")
		}
	case "admin":
		r.AdminPort = parsePort(name, line, value, "admin", problems)
	case "weight":
		r.Weight = number(1, 1000)
	case "group":
		r.Group = number(1, 1000)
	case "priority":
		r.Priority = number(0, PriorityMax)
	default:
		fix := "write role=, admin=, weight=, group= or priority="
		if key == "observer" || key == "voter" {
			fix = "write role=" + key
		}
		if n := wording.Nearest(key, []string{"role", "admin", "weight", "group", "priority"}); n != "" {
			fix = "did you mean " + n + "=?"
		}
		problems.add(name, line, word, "unknown word", fix)
	}
}

func (t *Table) checkVotes(voters []*Row, problems *Problems) {
	equalVotes := true // all have the same weight, and none is in a group
	for _, r := range voters {
		equalVotes = equalVotes && r.Weight == voters[0].Weight && r.Group == 0
		if len(*problems) == 0 && r.Group == 0 && slices.ContainsFunc(voters, func(o *Row) bool { return o.Group != 0 }) {
			problems.add(t.Name, r.Line, fmt.Sprintf("server %d", r.ConfiguredID()), "in no group, but other voters are",
				"put all voters into groups, or none")
		}
	}
	if n := len(voters); equalVotes && n%2 == 0 {
		t.Warnings = append(t.Warnings, Problem{
			File: t.Name,
			What: "an even number of voters adds no safety",
			Fix:  fmt.Sprintf("use %d or %d instead of %d", n-1, n+1, n),
		})
	}
}

// check finds contradictions between rows, then sorts them.
func (t *Table) check(problems *Problems) {
	byID := map[uint32]*Row{}
	used := map[string]string{}
	var voters []*Row
	for i := range t.Rows {
		r := &t.Rows[i]
		if before := byID[r.ID]; before != nil && r.ID > 0 {
			what := fmt.Sprintf("line %d has the same server number", before.Line)
			if before.isZero != r.isZero {
				what += fmt.Sprintf(", because server 0 is server %d internally", wire.NumberOfZero)
			}
			problems.add(t.Name, r.Line, strconv.Itoa(int(r.ConfiguredID())), what, "give every server its own number")
		}
		byID[r.ID] = r
		if !r.Observer {
			voters = append(voters, r)
		}
		if len(t.Rows) > 1 && r.valid && (r.ElectionPort == 0 || r.LeaderPort == 0) {
			problems.add(t.Name, r.Line, r.written(),
				"server_port or leader_port is missing, and other servers need both", "write both ports")
		}
		names := [...]string{"server_port", "leader_port", "client_port", "admin"}
		for j, port := range [...]uint16{r.ElectionPort, r.LeaderPort, r.ClientPort, r.AdminPort} {
			address := r.address(port)
			here := fmt.Sprintf("%s on line %d", names[j], r.Line)
			if before := used[address]; before != "" && port > 0 && r.Host != "" {
				problems.add(t.Name, r.Line, address, names[j]+" is the same as "+before, "give every port its own number")
			} else {
				used[address] = here
			}
		}
	}
	switch {
	case len(t.Rows) > RowsMax:
		problems.add(t.Name, 0, "", fmt.Sprintf("the table has %d servers, the limit is %d", len(t.Rows), RowsMax),
			"remove some")
	case len(voters) == 0:
		problems.add(t.Name, 0, "", "the table has no voters", "add a row without role=observer")
	default:
		t.checkVotes(voters, problems)
	}
	slices.SortStableFunc(t.Rows, func(a, b Row) int { return int(int64(a.ID) - int64(b.ID)) })
}
