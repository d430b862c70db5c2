package config

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// servers handles server.N, group.N and weight.N.
func (z *zooCfg) servers() {
	for _, v := range z.withPrefix("server.") {
		if v.key.name == "server." { // skips keys such as server.realm
			z.server(v.property, strings.TrimPrefix(v.property.key, "server."))
		}
	}
	z.applyGroups()
}

// parseNumber returns the number of a server in a zoo.cfg or myid, or 0 if the text is not a valid number.
func parseNumber(text string) uint32 {
	id, err := strconv.ParseUint(text, 10, 31)
	switch {
	case err != nil:
		return 0
	case id == 0:
		return wire.NumberOfZero
	}
	return uint32(id)
}

// server handles the line server.N.
func (z *zooCfg) server(p property, number string) {
	s, err := wire.ParseEnsembleServer("server." + number + "=" + p.value)
	if line, ok := errors.AsType[*wire.ServerLineError](err); ok {
		z.problem(p, line.Problem, "write "+
			"server.N=host:quorumPort:electionPort[:participant|observer][;[[host:]clientPort][;[host:]secureClientPort]]")
		return
	}
	if s.Number == 0 {
		s.Number, z.config.ServerZero = wire.NumberOfZero, true
		z.warn(p, fmt.Sprintf("this server has the number %d in messages", wire.NumberOfZero), "")
	}
	if len(s.Others) > 0 {
		_, more, _ := strings.Cut(p.value, "|")
		z.warn(p, "only the first address is used; ignored: "+more, "")
	}
	r := RowOf(&s)
	r.Line = p.line
	// Accept an unspecified address unchecked. It is common in containers, where every server writes 0.0.0.0 for
	// itself.
	if !r.isUnspecified() {
		r.Host = parseHost(p.file, p.line, s.Host, &z.problems)
	}
	if before := z.row(r.ID); before != nil && r.ID == wire.NumberOfZero {
		z.problem(p, fmt.Sprintf("servers 0 and %d cannot both exist here", wire.NumberOfZero), "give one another number")
	} else if before != nil {
		// Two keys have the same number, such as server.1 and server.01. The later line wins.
		*before = r
		return
	}
	z.table.Rows = append(z.table.Rows, r)
}

// applyGroups applies group.G=1:2:3 and weight.N=W to the rows.
func (z *zooCfg) applyGroups() {
	row := func(number string) *Row { return z.row(parseNumber(number)) }
	for _, p := range slices.Concat(z.withPrefix("group."), z.withPrefix("weight.")) {
		if number, ok := strings.CutPrefix(p.property.key, "weight."); ok {
			w, err := strconv.ParseUint(p.value, 10, 10)
			r := row(number)
			if r == nil || err != nil || w == 0 || w > 1000 {
				z.problem(p.property, "invalid weight or unknown server",
					"write weight.N=1 to 1000 for a server.N; a server whose vote does not count is an observer")
				continue
			}
			r.Weight = int(w)
			continue
		}
		g, err := strconv.ParseUint(strings.TrimPrefix(p.property.key, "group."), 10, 10)
		if err != nil || g == 0 || g > 1000 {
			z.problem(p.property, "not a group number", "write group.1 to group.1000")
			continue
		}
		for number := range strings.SplitSeq(p.value, ":") {
			if r := row(number); r != nil {
				r.Group = int(g)
			} else {
				z.problem(p.property, "server "+number+" does not exist",
					"list the numbers of server lines, separated by colons")
			}
		}
	}
}

// row returns the row of a server, or nil if there is none. The rows may not be sorted yet.
func (z *zooCfg) row(id uint32) *Row {
	if i := slices.IndexFunc(z.table.Rows, func(r Row) bool { return r.ID == id }); i >= 0 {
		return &z.table.Rows[i]
	}
	return nil
}

func (z *zooCfg) own() *Row { return z.row(z.config.ID) }

// clientAddress determines where this server's clients connect: to the port in its server line or to
// clientPort, on all addresses unless one is given.
func (z *zooCfg) clientAddress() {
	port, at := z.values["clientPort"], z.values["clientPortAddress"]
	host, text := strings.Trim(at.value, "[]"), port.value
	if r := z.own(); r != nil && r.ClientPort > 0 {
		host, text = r.clientHost, strconv.Itoa(int(r.ClientPort))
		if given, err := strconv.Atoi(port.value); err == nil && given != int(r.ClientPort) {
			z.warn(port.property, "no effect, because this server's line has the client port "+text,
				"remove it; to move the clients to another port, change the server's line, which a container takes from ZOO_SERVERS")
		}
	}
	switch {
	case text == "" && at.value != "":
		z.problem(at.property, "clientPortAddress without clientPort", "set clientPort")
	case text == "" && z.config.TLS.Address != "":
		z.config.ClientAddress, z.config.TLS.Address, z.config.TLS.Required = z.config.TLS.Address, "", true
	case text == "" && port.key == nil:
		z.problems.add(z.file, 0, "clientPort", "the client port is missing", "set clientPort")
	case text == "": // the port is invalid, which has already been reported
	case !isPortNumber(text, 1):
		z.problem(port.property, "not a port", "write a number from 1 to 65535")
	default:
		z.config.ClientAddress = net.JoinHostPort(host, text)
	}
}

// finishTable checks the table, or creates one for a standalone server.
func (z *zooCfg) finishTable() {
	if len(z.table.Rows) <= 1 && z.isOn("standaloneEnabled") {
		if z.config.LocalSessions.Enabled {
			z.warn(z.values["localSessionsEnabled"].property, "no effect on a standalone server, as in ZooKeeper", "remove it")
		}
		z.config.LocalSessions = LocalSessions{}
	}
	if len(z.table.Rows) == 0 {
		port, _ := strconv.ParseUint(z.text("clientPort"), 10, 16)
		z.table.Rows = []Row{{ID: z.config.ID, Host: "127.0.0.1", ClientPort: uint16(port), Weight: 1, valid: true}}
		return
	}
	z.table.check(&z.problems)
	role := z.values["peerType"]
	if r := z.table.Row(z.config.ID); r != nil && role.parsed == "observer" && !r.Observer {
		z.warn(role.property, "ignored: the server line says participant", "add :observer to the server line")
	}
}
