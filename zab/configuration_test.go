package zab

import (
	"bytes"
	"errors"
	"math/bits"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// FuzzDecodeConfiguration decodes arbitrary bytes. Configurations come from the log, from snapshots
// and from other servers.
func FuzzDecodeConfiguration(f *testing.F) {
	f.Add(AppendConfiguration(nil, &Configuration{Cluster: [16]byte{1},
		Members: []Member{{ID: 1, Voter: true, Address: "a:1:2"}, {ID: 9}}, Origin: 3, Request: 7}))
	f.Add(append(make([]byte, 17), 0xff, 0xff))
	f.Fuzz(func(t *testing.T, b []byte) {
		var c *Configuration
		var err error
		if n := allocation.Bytes(func() { c, err = DecodeConfiguration(b) }); n > uint64(16*len(b)+64<<10) {
			t.Errorf("%d bytes allocated for %d", n, len(b))
		}
		if err != nil {
			return
		}
		text := AppendConfiguration(nil, c)
		again, err := DecodeConfiguration(text)
		if err != nil || !bytes.Equal(AppendConfiguration(nil, again), text) {
			t.Errorf("%+v decodes as %+v, %v", c, again, err)
		}
	})
}

// TestConfigurationRoundTrip: a configuration decodes to the same members, or it is refused. Otherwise an address of 70,000
// bytes would leave a cluster with members that do not exist, and so without a quorum for ever.
func TestConfigurationRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lengths := rapid.SampledFrom([]int{0, 1, 20, 255, 65_535, 65_536, 70_000})
		member := rapid.Custom(func(t *rapid.T) Member {
			m := Member{ID: zxid.ServerID(rapid.Uint32().Draw(t, "id")), Voter: rapid.Bool().Draw(t, "voter"),
				Address: strings.Repeat("a", lengths.Draw(t, "address"))}
			copy(m.Incarnation[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "incarnation"))
			return m
		})
		c := &Configuration{Members: rapid.SliceOfN(member, 0, 4).Draw(t, "members"),
			Table: rapid.SampledFrom([]uint64{0, 9}).Draw(t, "table")}
		if rapid.Bool().Draw(t, "asked") {
			c.Origin, c.Request = 3, 7
		}
		valid := len(c.Voters()) > 0 && !slices.ContainsFunc(c.Members,
			func(m Member) bool { return len(m.Address) > 65_535 })
		decoded, err := DecodeConfiguration(AppendConfiguration(nil, c))
		if same := err == nil && reflect.DeepEqual(decoded, c); same != valid || c.survivesEncoding() != valid {
			t.Errorf("good: %v, round trip: %v, accepted: %v", valid, same, c.survivesEncoding())
		}
	})
}

func TestMembersThatDoNotEncodeAreRefused(t *testing.T) {
	c := servingLeader(t)
	members := slices.Clone(threeVoters().Members)
	if err := c.CheckReconfigure(members); err != nil {
		t.Errorf("the current members: %v", err)
	}
	members = append(members, Member{ID: 4, Address: strings.Repeat("a", 70_000)})
	if err := c.Reconfigure(members, 0, 0); !errors.Is(err, ErrReconfigMembers) {
		t.Errorf("an address of 70,000 bytes: %v", err)
	}
}

// TestObserversHaveNoPartInAQuorum tries every subset of three voters and two observers, which together have another majority.
func TestObserversHaveNoPartInAQuorum(t *testing.T) {
	c := &Configuration{Members: []Member{{ID: 1, Voter: true}, {ID: 2}, {ID: 3, Voter: true}, {ID: 4}, {ID: 5, Voter: true}}}
	const voters = 0b10101
	record := zxid.New(1, 1)
	for subset := range uint(1) << len(c.Members) {
		has := func(m *Member) bool { return subset&(1<<(m.ID-1)) != 0 }
		want := bits.OnesCount(subset&voters) >= 2
		if got := c.Quorum(has); got != want {
			t.Errorf("members %05b are a quorum: got %v, want %v", subset, got, want)
		}
		reached := c.quorumPosition(func(m *Member) zxid.Zxid {
			if has(m) {
				return record
			}
			return 0
		})
		if got := reached == record; got != want {
			t.Errorf("members %05b commit a record: got %v, want %v", subset, got, want)
		}
	}
}
