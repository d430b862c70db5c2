package compatibility

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// setup is a configuration of a server on its own, and the rows that need it.
type setup struct {
	name string
	Configuration
	rows []row
}

var otherSetups = []setup{
	{"defaults", Configuration{Lines: "4lw.commands.whitelist=srvr\nextendedTypesEnabled=false\nenforceQuota=false\n"},
		defaultRows},
	{"IPv6", Configuration{Host: "::1"}, []row{{"the identity of a client", "writes the address in full", checkIPv6},
		{"a session", "", checkIPv6Client}}},
}

// TestConformanceOfSettings is TestConformance for rows that need other settings.
func TestConformanceOfSettings(t *testing.T) {
	for _, setup := range slices.Concat(otherSetups, authenticationSetups, limitSetups) {
		t.Run(setup.name, func(t *testing.T) {
			t.Parallel() // some of them mostly wait
			var servers []*Server
			for _, kind := range kinds() {
				servers = append(servers, New(t, kind, setup.Configuration))
			}
			for _, r := range setup.rows {
				t.Run(r.name, func(t *testing.T) { r.run(t, servers...) })
			}
		})
	}
}

// defaultRows need ZooKeeper's defaults.
var defaultRows = []row{
	{"only words on the whitelist are answered", "", func(t *testing.T, s *Server) {
		wantLines(t, s, "srvr", serverLines...)
		for _, word := range []string{"ruok", "stat", "mntr", "wchs", "isro", "hash"} {
			equal(t, word, s.Word(word), word+" is not executed because it is not in the whitelist.\n")
		}
	}},
	{"TTL nodes must be enabled", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		equal(t, "createTTL", u.do(wire.OpCreateTTL, ttlRecord("/t", wire.FlagTTL, 1000)).Err, wire.ErrUnimplemented)
	}},
	{"hard quotas must be enabled", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		setQuota(u, path, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1")
		u.mustCreate(path+"/a", "", 0)
	}},
}

func checkIPv6(t *testing.T, s *Server) {
	equal(t, "ids", identities(connect(t, s)), map[string]int{"ip:::1": 1})
}

func checkIPv6Client(t *testing.T, s *Server) {
	u := connect(t, s)
	path := createRowRoot(t, u)
	u.set(path, "over IPv6", -1)
	data, _ := u.reconnect().get(path)
	equal(t, "data", string(data), "over IPv6")
}
