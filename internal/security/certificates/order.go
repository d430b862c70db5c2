package certificates

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Order says which certificates a directory should have, besides renewals of those that it has.
type Order struct {
	Dir string
	// Servers are those of a node table. Without any, the order is for the servers that have certificates, or else for
	// one standalone server.
	Servers []Server
	Hosts   []string // further names and addresses of every server

	Clients      []string // their names
	ClientsNamed bool     // the user has chosen them; otherwise a directory with certificates does not get them

	NamesFrom string // a directory of another authority, whose certificates Dir gets too; may be empty
	IfNeeded  bool   // keep the certificates that have their names, and are not due

	Validity time.Duration // of the new certificates
}

// Server is a server that gets a certificate.
type Server struct {
	ID   uint32
	Host string
}

// Plan is what Make must do for an Order.
type Plan struct {
	NewAuthority bool
	Needs        []Need
	OnlyAdds     bool // the order names a new client, so the sound certificates stay

	// These are the paths of the files that have no private key, in Dir and in NamesFrom. They are skipped.
	Keyless, EarlierKeyless []string
	// Unmet are those of them that were asked for, unlike a mere copy of a certificate.
	Unmet []string
}

// Requests returns the argument for Make.
func (p Plan) Requests() (all []Request) {
	for _, need := range p.Needs {
		all = append(all, need.Request)
	}
	return all
}

// Validate returns an error if a client would take the file of the authority or of a server, or if NamesFrom is not the
// directory of another authority.
func (o Order) Validate() error {
	for _, name := range o.Clients {
		// Some file systems ignore case.
		if file := strings.ToLower(filepath.Base(name + ".pem")); file == AuthorityFile || file == authorityKeyFile || numberedFile.MatchString(file) {
			return fmt.Errorf("--client %s: %s is the file of the CA or of a server; choose another name", name, file)
		}
	}
	switch {
	case o.NamesFrom == "":
	case len(Issued(o.NamesFrom)) == 0:
		return fmt.Errorf("--names-from %s: found no certificates with their ca.pem and ca-key.pem; "+
			"name the directory in which 'zabkeeper cert' has created them", o.NamesFrom)
	case sameAuthority(o.Dir, o.NamesFrom):
		return fmt.Errorf("--names-from %s: --dir %s has the same CA, so the old keys would stay valid; "+
			"name an empty directory with --dir", o.NamesFrom, o.Dir)
	}
	return nil
}

// Plan decides which certificates a valid order needs. It only reads. With an error, the result may still name
// skipped files.
func (o Order) Plan() (p Plan, err error) {
	if p.NewAuthority, err = needsNewAuthority(o.Dir); err != nil {
		return p, err
	}
	issued, keyless := Issued(o.Dir), withoutKey(o.Dir)
	var earlierKeyless []string
	if o.NamesFrom != "" {
		issued = append(issued, Issued(o.NamesFrom)...)
		earlierKeyless = withoutKey(o.NamesFrom)
	}
	hasServers := slices.ContainsFunc(issued, func(r Request) bool { return isForServer(r.File) }) ||
		slices.ContainsFunc(keyless, isForServer) || slices.ContainsFunc(earlierKeyless, numberedFile.MatchString)
	requests := o.requests(issued, hasServers)
	p.OnlyAdds = !o.IfNeeded && o.addsClient()

	for _, name := range keyless {
		file := filepath.Join(o.Dir, name)
		p.Keyless = append(p.Keyless, file)
		if indexOf(requests, name) >= 0 || numberedFile.MatchString(name) && (o.isForAllServers() || o.IfNeeded) {
			p.Unmet = append(p.Unmet, file)
		}
	}
	for _, name := range earlierKeyless {
		file := filepath.Join(o.NamesFrom, name)
		p.EarlierKeyless = append(p.EarlierKeyless, file)
		if indexOf(requests, name) < 0 && numberedFile.MatchString(name) && o.isForAllServers() {
			p.Unmet = append(p.Unmet, file)
		}
	}
	requests = slices.DeleteFunc(requests, func(r Request) bool { return slices.Contains(keyless, r.File) })

	switch {
	case o.IfNeeded:
		p.Needs, err = needsAmong(o.Dir, requests, 0)
		return p, err
	case p.OnlyAdds: // the line may be meant as a renewal, if a client's file has only left the directory
		p.Needs, err = needsAmong(o.Dir, requests, o.Validity)
		return p, err
	}
	for _, r := range requests {
		p.Needs = append(p.Needs, Need{Request: r, Reason: Requested})
	}
	return p, nil
}

// addsClient reports whether the order names a client that a directory with certificates lacks.
func (o Order) addsClient() bool {
	isNew := func(name string) bool { return !o.has(name + ".pem") }
	return o.ClientsNamed && slices.ContainsFunc(o.Clients, isNew) && len(Issued(o.Dir)) > 0
}

func (o Order) has(file string) bool {
	_, err := os.Stat(filepath.Join(o.Dir, file))
	return !errors.Is(err, fs.ErrNotExist)
}

// requests returns one request for each server, one for each client, and a renewal of each issued certificate.
func (o Order) requests(issued []Request, hasServers bool) (all []Request) {
	servers := o.Servers
	if len(servers) == 0 && !hasServers {
		servers = []Server{{ID: 1, Host: "127.0.0.1"}}
	}
	for _, s := range servers {
		all = append(all, Request{
			File:  ServerFile(s.ID),
			Name:  fmt.Sprintf("server %d", s.ID),
			Hosts: []string{s.Host, "localhost", "127.0.0.1", "::1"},
		})
	}
	for _, name := range o.Clients {
		if file := name + ".pem"; o.ClientsNamed || len(issued) == 0 || o.has(file) {
			all = append(all, Request{File: file, Name: name})
		}
	}
	for _, old := range issued {
		if i := indexOf(all, old.File); i >= 0 {
			all[i].Hosts = append(all[i].Hosts, old.Hosts...)
		} else {
			all = append(all, old)
		}
	}
	for i := range all {
		if isForServer(all[i].File) {
			all[i].Hosts = append(all[i].Hosts, o.Hosts...)
		}
	}
	return all
}

// isForAllServers reports whether the order asks for every server that has a certificate. It does not if it names the
// servers, or only clients.
func (o Order) isForAllServers() bool {
	onlyClients := o.ClientsNamed && len(o.Hosts) == 0 && o.NamesFrom == ""
	return len(o.Servers) == 0 && !onlyClients
}

func indexOf(requests []Request, file string) int {
	return slices.IndexFunc(requests, func(r Request) bool { return r.File == file })
}

func isForServer(file string) bool { return strings.HasPrefix(file, "server-") }

// numberedFile matches the names from ServerFile, but not a copy such as server-ca.pem.
var numberedFile = regexp.MustCompile(`^server-\d+\.pem$`)
