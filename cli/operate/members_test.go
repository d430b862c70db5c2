package operate

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestNewMemberWithoutAnAddress: neither servers nor clients could reach a member at 0.0.0.0.
func TestNewMemberWithoutAnAddress(t *testing.T) {
	for _, c := range []struct{ member, own, asked, want string }{
		{"a", "0.0.0.0", "d:3", "server.4=d:1:2:participant;d:3"},
		{"a", "0.0.0.0", "localhost:3", "name it by an address"},
		{"127.0.0.1", "0.0.0.0", "localhost:3", "server.4=localhost:1:2:participant;localhost:3"},
		{"a", "e", "localhost:3", "server.4=e:1:2:participant;e:3"},
	} {
		at, err := lineOf(&cluster.ServerSelf{Address: c.asked, ServerStatus: wire.ServerStatus{
			Row: "server.4=" + c.own + ":1:2;" + c.own + ":3", Members: []string{"server.1=" + c.member + ":4:5;6"}}})
		got := at.Line()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
