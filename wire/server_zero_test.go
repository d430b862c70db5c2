package wire

import "testing"

func TestServerZero(t *testing.T) {
	const inZabkeeper = "server.10=a:1:2;a:256\nserver.256=b:1:2;0\ngroup.1=10:256:20\nweight.256=2\nversion=256"
	const inZooKeeper = "server.10=a:1:2;a:256\nserver.0=b:1:2;0\ngroup.1=10:0:20\nweight.0=2\nversion=256"
	if got := string(NameServerZero([]byte(inZabkeeper))); got != inZooKeeper {
		t.Errorf("got %s", got)
	}
	if got := string(NumberServerZero([]byte(inZooKeeper))); got != inZabkeeper {
		t.Errorf("got %s", got)
	}
	r := ReconfigRequest{Joining: []byte("server.1=a:0:0, server.0=b:1:2"), Leaving: []byte("10,0"), NewMembers: []byte("server.0=b:1:2;0")}
	r.NumberServerZero()
	if string(r.Joining) != "server.1=a:0:0, server.256=b:1:2" || string(r.Leaving) != "10,256" || string(r.NewMembers) != "server.256=b:1:2;0" {
		t.Errorf("got %+v", r)
	}
}
