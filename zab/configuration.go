package zab

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Incarnation identifies one data directory. The zero value is no directory.
type Incarnation [16]byte

// Member is one server of a configuration.
type Member struct {
	ID    zxid.ServerID
	Voter bool
	Vote  quorum.Vote // the weight and group of a voter
	// Incarnation is the data directory whose votes count (rule votes-belong-to-directories). A server that returns
	// with another data directory has forgotten its promises.
	Incarnation Incarnation
	// Address is the server's row of the node table, opaque to this package.
	Address string
}

// Line returns the member's line in /zookeeper/config.
func (m *Member) Line() string { return fmt.Sprintf("server.%d=%s", m.ID, m.Address) }

// memberSizeMin is the encoded size of a member without its address; see AppendConfiguration.
const memberSizeMin = 4 + 1 + 2 + 2 + 16 + 2

// decode reads m from the start of b, and returns its encoded size.
func (m *Member) decode(b []byte) (int, error) {
	if len(b) < memberSizeMin {
		return 0, fmt.Errorf("%w: truncated in a member", ErrConfiguration)
	}
	size := memberSizeMin + int(binary.LittleEndian.Uint16(b[25:]))
	if len(b) < size {
		return 0, fmt.Errorf("%w: truncated in an address", ErrConfiguration)
	}
	m.ID = zxid.ServerID(binary.LittleEndian.Uint32(b))
	m.Voter = b[4] != 0
	m.Vote.Weight = binary.LittleEndian.Uint16(b[5:])
	m.Vote.Group = binary.LittleEndian.Uint16(b[7:])
	copy(m.Incarnation[:], b[9:25])
	m.Address = string(b[memberSizeMin:size])
	return size, nil
}

// Configuration is the membership as of one record of the log: the first epoch record, or a config record.
type Configuration struct {
	Cluster [16]byte
	Members []Member // by ascending ID
	// Origin and Request identify the client's request for this change, so that the right server
	// answers it; zero if no client asked.
	Origin  zxid.ServerID
	Request uint64
	// Table is the hash of the node table that the members were last changed to match (rule tables-ask-once). It is
	// noTable if there was no table, RestoredTable after a restore, and 0 if an earlier version wrote this
	// configuration.
	Table uint64
}

// noTable is Configuration.Table of a cluster that was bootstrapped without a table.
const noTable = 1<<64 - 1

// RestoredTable is the value of Configuration.Table in a cluster that a restore has written into a single data
// directory. Earlier versions mistake it for the hash of an ordinary table that differs from theirs.
const RestoredTable = 1<<64 - 2

// AwaitsVoters reports whether the cluster was restored, and has yet to get the other voters of its node table. Until then it must
// serve no client (rule restored-cluster-awaits-its-voters). c may be nil.
func (c *Configuration) AwaitsVoters() bool { return c != nil && c.Table == RestoredTable }

// ErrConfiguration reports bytes that are not a configuration.
var ErrConfiguration = errors.New("invalid configuration")

const configurationFormat = 1

// AppendConfiguration encodes c: format u8, cluster id, member count u16, then per member id u32, voter u8,
// weight u16, group u16, incarnation, address length u16, address; then, if a client asked for it or a table is
// known, origin u32 and request u64; then table u64 if it is known.
func AppendConfiguration(dst []byte, c *Configuration) []byte {
	dst = append(dst, configurationFormat)
	dst = append(dst, c.Cluster[:]...)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(c.Members)))
	for _, m := range c.Members {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(m.ID))
		if m.Voter {
			dst = append(dst, 1)
		} else {
			dst = append(dst, 0)
		}
		dst = binary.LittleEndian.AppendUint16(dst, m.Vote.Weight)
		dst = binary.LittleEndian.AppendUint16(dst, m.Vote.Group)
		dst = append(dst, m.Incarnation[:]...)
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(m.Address)))
		dst = append(dst, m.Address...)
	}
	if c.Origin != 0 || c.Table != 0 {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(c.Origin))
		dst = binary.LittleEndian.AppendUint64(dst, c.Request)
	}
	if c.Table != 0 {
		dst = binary.LittleEndian.AppendUint64(dst, c.Table)
	}
	return dst
}

// DecodeConfiguration reads what AppendConfiguration wrote, also in earlier versions, and ignores any
// bytes after it.
func DecodeConfiguration(b []byte) (*Configuration, error) {
	b = formats.Configuration(b)
	if len(b) < 1+16+2 || b[0] != configurationFormat {
		return nil, fmt.Errorf("%w: %d bytes", ErrConfiguration, len(b))
	}
	c := &Configuration{}
	copy(c.Cluster[:], b[1:17])
	n := int(binary.LittleEndian.Uint16(b[17:]))
	b = b[19:]
	if n*memberSizeMin > len(b) {
		return nil, fmt.Errorf("%w: %d members in %d bytes", ErrConfiguration, n, len(b))
	}
	c.Members = make([]Member, n)
	for i := range c.Members {
		size, err := c.Members[i].decode(b)
		if err != nil {
			return nil, err
		}
		b = b[size:]
	}
	if len(c.Voters()) == 0 {
		return nil, fmt.Errorf("%w: no voter", ErrConfiguration)
	}
	if len(b) >= 4+8 {
		c.Origin = zxid.ServerID(binary.LittleEndian.Uint32(b))
		c.Request = binary.LittleEndian.Uint64(b[4:])
		b = b[4+8:]
	}
	if len(b) >= 8 {
		c.Table = binary.LittleEndian.Uint64(b)
	}
	return c, nil
}

// survivesEncoding reports whether c survives encoding and decoding. If a configuration that fails this check were
// proposed, other servers would decode a different list of members, and wait for votes of servers that do not exist.
func (c *Configuration) survivesEncoding() bool {
	decoded, err := DecodeConfiguration(AppendConfiguration(nil, c))
	return err == nil && decoded.Cluster == c.Cluster && slices.Equal(decoded.Members, c.Members)
}

// Member returns the member with the given number, or nil.
func (c *Configuration) Member(id zxid.ServerID) *Member {
	for i := range c.Members {
		if c.Members[i].ID == id {
			return &c.Members[i]
		}
	}
	return nil
}

// Voters returns the voting members.
func (c *Configuration) Voters() []quorum.Voter {
	var out []quorum.Voter
	for _, m := range c.Members {
		if m.Voter {
			out = append(out, quorum.Voter{ID: m.ID, Vote: m.Vote})
		}
	}
	return out
}

func (c *Configuration) voter(id zxid.ServerID) bool {
	m := c.Member(id)
	return m != nil && m.Voter
}

// weighted reports whether the voters of c have weights or groups.
func (c *Configuration) weighted() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.Voter && !m.Vote.Equal(quorum.Vote{}) })
}

// countsVote reports whether c counts the votes of server id with data directory inc.
func (c *Configuration) countsVote(id zxid.ServerID, inc Incarnation) bool {
	m := c.Member(id)
	return m != nil && m.Voter && m.Incarnation == inc
}

// Quorum reports whether the voters for which the function 'has' returns true are a quorum.
func (c *Configuration) Quorum(has func(*Member) bool) bool {
	var count quorum.Count
	for i := range c.Members {
		if m := &c.Members[i]; m.Voter {
			count.Add(m.Vote, has(m))
		}
	}
	return count.Quorum()
}

// quorumPosition returns the highest zxid that a quorum has reached, given the position of each voter. With weights and
// groups that is not simply the median, so it tries each voter's position.
func (c *Configuration) quorumPosition(matched func(*Member) zxid.Zxid) zxid.Zxid {
	var buf [16]zxid.Zxid
	positions := buf[:0]
	for i := range c.Members {
		if m := &c.Members[i]; m.Voter {
			positions = append(positions, matched(m))
		}
	}
	var best zxid.Zxid
	for _, z := range positions {
		if z > best && c.quorumAt(positions, z) {
			best = z
		}
	}
	return best
}

// quorumAt reports whether a quorum has reached z. positions has one entry for each voter, in their order.
func (c *Configuration) quorumAt(positions []zxid.Zxid, z zxid.Zxid) bool {
	var count quorum.Count
	for i := range c.Members {
		if m := &c.Members[i]; m.Voter {
			count.Add(m.Vote, positions[0] >= z)
			positions = positions[1:]
		}
	}
	return count.Quorum()
}
