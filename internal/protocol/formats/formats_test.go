package formats_test

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// inFormat1 encodes c as 0.1.0 did: without votes.
func inFormat1(c *zab.Configuration) []byte {
	b := zab.AppendConfiguration(nil, c)
	at := 19
	for _, m := range c.Members {
		b = append(b[:at+5], b[at+9:]...)
		at += 5 + 16 + 2 + len(m.Address)
	}
	return b
}

func TestConfigurationsOfBothFormats(t *testing.T) {
	for _, address := range []string{"", "a", "abcd", "10.0.0.1:7101:7201:participant;10.0.0.1:2181", strings.Repeat("x", 300)} {
		for members := 1; members <= 7; members++ {
			for _, origin := range []zxid.ServerID{0, 1, 1 << 30} {
				c := &zab.Configuration{Cluster: [16]byte{1, 2}, Members: []zab.Member{}, Origin: origin, Request: uint64(origin) << 20}
				for i := range members {
					c.Members = append(c.Members, zab.Member{ID: zxid.ServerID(i + 1), Voter: i < 3,
						Incarnation: zab.Incarnation{byte(i), 9}, Address: address})
				}
				name := fmt.Sprintf("%d members at %.20q, origin %d", members, address, origin)
				if got, err := zab.DecodeConfiguration(inFormat1(c)); err != nil || !reflect.DeepEqual(got, c) {
					t.Errorf("format 1, %s: got %+v, %v", name, got, err)
				}
				c.Members[0].Vote = quorum.Vote{Weight: 3, Group: 2}
				b := zab.AppendConfiguration(nil, c)
				if got := formats.Configuration(b); !bytes.Equal(got, b) {
					t.Errorf("format 2, %s: it was changed", name)
				}
			}
		}
	}
}

func FuzzConfiguration(f *testing.F) {
	f.Add(inFormat1(&zab.Configuration{Members: []zab.Member{{ID: 1, Voter: true, Address: "a"}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := allocation.Bytes(func() { formats.Configuration(b) }); n > uint64(64<<10+64*len(b)) {
			t.Errorf("%d bytes allocated for %d", n, len(b))
		}
	})
}
