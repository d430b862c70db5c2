package config

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/security/access"
)

// Validate checks settings that depend on each other or on the node table t, which may be nil. It
// returns nil if it finds no problem. Line numbers refer to the table.
func (c *Config) Validate(t *Table) Problems {
	var p Problems
	if c.Data == "" {
		p.addSetting("data", "", "the data directory is missing", "set data")
	}
	if strings.HasPrefix(c.Data, "~") || strings.HasPrefix(c.Data, "$") {
		// If the directory exists, an earlier version created it, so keep using it.
		if _, err := os.Stat(c.Data); errors.Is(err, fs.ErrNotExist) {
			p.addSetting("data", " = "+c.Data, "only a shell replaces ~ and variables", "write the whole path")
		}
	}
	if t != nil && t.Row(c.ID) == nil {
		p.add(t.Name, 0, fmt.Sprintf("id = %d", c.ID), "this server is not in the node table",
			"set id to one of "+t.numbers())
	}
	if shortest, longest := c.SessionTimeouts(); shortest > longest {
		p.addSetting("min_session_timeout", " = "+shortest.String(),
			fmt.Sprintf("longer than max_session_timeout = %v", longest), "make it shorter")
	}
	for _, a := range []struct{ key, value, port string }{
		{"client_address", c.ClientAddress, "2181"}, {"server_address", c.ElectionAddress, "2181"},
		{"leader_address", c.LeaderAddress, "2181"}, {"http_address", c.HTTPAddress, "7000"},
		{"admin.address", c.Admin.Address, "8080"}, {"tls.address", c.TLS.Address, "2281"},
		{"http_tls.address", c.HTTPTLS.Address, "7443"}, {"admin_tls.address", c.AdminTLS.Address, "7443"},
	} {
		if _, port, err := net.SplitHostPort(a.value); a.value != "" && (err != nil || !isPortNumber(port, 0)) {
			p.addSetting(a.key, " = "+a.value, "not host:port", fmt.Sprintf(`write ":%s" or "10.0.0.1:%s"`, a.port, a.port))
		}
	}
	if d := c.SuperDigest; d != "" && !strings.Contains(d, ":") {
		p.addSetting("super_digest", "", "not super:DIGEST", "write super: and the digest of the password")
	}
	for i, user := range c.BackupUsers { // an entry may contain a password, so it is not quoted
		if m, err := access.ParseMember(user); err != nil || !slices.Contains([]string{"sasl", "x509", "digest"}, m.Scheme) {
			p.addSetting("backup_users", fmt.Sprint(": entry ", i+1), "not a login", `write "sasl:USER", "x509:SUBJECT" or "digest:USER:HASH"`)
		}
	}
	for _, w := range c.FourLetterWords {
		if w != "*" && len(w) != 4 {
			p.addSetting("four_letter_words", ": "+w, "not a four-letter word", `write words like "srvr", or "*" for all`)
		}
	}
	for _, list := range []struct {
		key   string
		value []string
	}{{"operators", c.Operators}, {"proxies", c.Proxies}} {
		for _, v := range list.value {
			if _, ok := parseNetwork(v); !ok {
				p.addSetting(list.key, ": "+v, "not an address or network",
					`write addresses like "10.0.0.7" and networks like "10.0.0.0/24"`)
			}
		}
	}
	if !strings.HasPrefix(c.Admin.Commands, "/") || strings.Trim(c.Admin.Commands, "/") == "" {
		p.addSetting("admin.commands", " = "+c.Admin.Commands, "not a path", `write a path like "/commands"`)
	}
	c.validateWatchHistory(&p)
	c.validateThrottle(&p)
	c.validateTLS(&p)
	c.validateTiming(&p)
	return p
}

// Networks parses a list of addresses and networks that Validate has checked.
func Networks(list []string) []netip.Prefix {
	var out []netip.Prefix
	for _, v := range list {
		n, ok := parseNetwork(v)
		invariant.Assert(ok, "%q is not a network", v)
		out = append(out, n)
	}
	return out
}

func parseNetwork(s string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(s); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	n, err := netip.ParsePrefix(s)
	return n, err == nil
}

func isPortNumber(s string, lowest uint64) bool {
	n, err := strconv.ParseUint(s, 10, 16)
	return err == nil && n >= lowest
}

// validateTiming checks the order of timeouts on which the protocol depends: a leader must step down
// before its followers may promise a new epoch to another server.
func (c *Config) validateTiming(p *Problems) {
	t := &c.Timing
	mustBeLess := func(a string, x time.Duration, b string, y time.Duration, why string) {
		if x >= y {
			p.addSetting("timing."+a, " = "+x.String(), fmt.Sprintf("must be less than %s, which is %v", b, y), why)
		}
	}
	mustBeLess("quorum_timeout", t.QuorumTimeout, "timing.follow_timeout", t.FollowTimeout,
		"a leader must step down before its followers leave it")
	mustBeLess("ping", t.Ping, "half of timing.quorum_timeout", t.QuorumTimeout/2, "leave time for two pings")
	mustBeLess("ping", t.Ping, "half of timing.peer_timeout", t.PeerTimeout/2, "leave time for two pings")
	mustBeLess("heartbeat", t.Heartbeat, "half of timing.link_timeout", t.LinkTimeout/2, "leave time for two heartbeats")
	if t.PenaltyMin > t.PenaltyMax { // a penalty is how long a failed leader may not stand for election again
		p.addSetting("timing.penalty_min", " = "+t.PenaltyMin.String(),
			fmt.Sprintf("longer than timing.penalty_max = %v", t.PenaltyMax), "make it shorter")
	}
}
