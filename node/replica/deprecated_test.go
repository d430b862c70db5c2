package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestGreeterStillWorks uses a Greeter as programs for earlier releases do: as a literal, whose fields may change later.
func TestGreeterStillWorks(t *testing.T) {
	cfg := &zab.Configuration{Cluster: [16]byte{7}, Members: []zab.Member{
		{ID: 1, Voter: true, Incarnation: zab.Incarnation{1}, Address: "a:1:2"},
		{ID: 2, Voter: true, Incarnation: zab.Incarnation{2}, Address: "b:1:2"},
	}}
	greeter := &Greeter{Self: 1}
	greeter.Know(cfg, []*zab.Configuration{cfg})

	guest := &Introduction{Server: 4, Row: "server.4=d:1:2", Incarnation: zab.Incarnation{4}, Follows: true, Standing: Invited}
	_, err := greeter.Greet(guest)
	uninvited, is := errors.AsType[*UninvitedError](err)
	if !is || !uninvited.Redeems || !strings.Contains(err.Error(), "has a valid token") {
		t.Errorf("a guest with a token: %v", err)
	}
	greeter.Open = true
	if v, err := greeter.Greet(guest); err != nil || !v.NewGuest {
		t.Errorf("a guest of an open cluster: %+v, %v", v, err)
	}
	var hosts []string
	greeter.Guests(func(_ zxid.ServerID, in Guest) { hosts = append(hosts, in.At.Host) })
	if len(hosts) != 1 || hosts[0] != "d" {
		t.Errorf("the guests are at %v", hosts)
	}
	if !greeter.RemoveGuest(4) || greeter.RemoveGuest(4) {
		t.Error("the guest is not removed exactly once")
	}

	emptied := zab.Incarnation{9}
	greeter.Answered(2, emptied, "b:2")
	if !greeter.AtAddress(cfg.Member(2), emptied) {
		t.Error("a server that has answered is not at its address")
	}

	voter := &Introduction{Server: 2, Incarnation: zab.Incarnation{2}, Cluster: cfg.Cluster, Run: RunNumber(1, 0), Progress: 1}
	_, err = greeter.Greet(voter)
	require.NoError(t, err)
	greeter.Witness(2, voter.Incarnation, Progress(3, zxid.New(3, 9)))
	voter.Run = RunNumber(2, 0)
	if _, err := greeter.Greet(voter); !errors.As(err, new(*OlderCopyError)) {
		t.Errorf("an older copy: %v", err)
	}
}

// runningGreeter returns server 1 of a cluster with the voters 1 and 2 and the observer 3, on hosts a1 to a3. Its node table has server 2
// on host b2, and a server 4.
func runningGreeter() (*Greeter, *zab.Configuration) {
	cfg := &zab.Configuration{Cluster: [16]byte{7}}
	greeter := &Greeter{Self: 1}
	for i, host := range []string{"a1", "b2", "a3", "a4"} {
		id := zxid.ServerID(i + 1)
		greeter.Table = append(greeter.Table, zab.Member{ID: id, Voter: id != 3, Address: host + ":1:2"})
		if id < 4 {
			cfg.Members = append(cfg.Members, zab.Member{ID: id, Voter: id != 3, Address: fmt.Sprintf("a%d:1:2", id), Incarnation: zab.Incarnation{byte(id)}})
		}
	}
	greeter.Know(cfg, []*zab.Configuration{cfg})
	return greeter, cfg
}

func TestGreeterStillChecksAddresses(t *testing.T) {
	empty, outsider := zab.Incarnation{8}, zab.Incarnation{9}
	for id, address := range map[zxid.ServerID]string{2: "a2:2", 3: "a3:2", 4: "a4:2"} {
		greeter, _ := runningGreeter()
		follows := func(inc zab.Incarnation) error { // both claim the right address
			_, err := greeter.Greet(&Introduction{Server: id, Incarnation: inc, Follows: true, Row: fmt.Sprintf("server.%d=a%d:1:2", id, id)})
			return err
		}
		greeter.Answered(id, outsider, "elsewhere:2")
		if err := follows(empty); err == nil {
			t.Errorf("server %d follows before it has answered", id)
		}
		greeter.Answered(id, empty, address)
		if err := follows(empty); err != nil {
			t.Errorf("server %d has answered: %v", id, err)
		}
		if err := follows(outsider); err == nil || !strings.Contains(err.Error(), "not the one that answers at "+address) {
			t.Errorf("an outsider with the number %d: %v", id, err)
		}
	}
}
