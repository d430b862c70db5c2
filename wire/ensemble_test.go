package wire

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

func TestEnsembleServer(t *testing.T) {
	for _, test := range []struct {
		line                                            string
		want                                            EnsembleServer
		formatted, quorumAddr, electionAddr, clientAddr string
	}{
		{"server.1=10.0.0.1:2888:3888:participant;10.0.0.1:2181",
			EnsembleServer{Number: 1, Host: "10.0.0.1", QuorumPort: 2888, ElectionPort: 3888, ClientHost: "10.0.0.1",
				ClientPort: 2181},
			"10.0.0.1:2888:3888:participant;10.0.0.1:2181", "10.0.0.1:2888", "10.0.0.1:3888", "10.0.0.1:2181"},
		{" server.7 = zoo-7:1:2:OBSERVER;2181 ",
			EnsembleServer{Number: 7, Host: "zoo-7", QuorumPort: 1, ElectionPort: 2, Observer: true, ClientPort: 2181},
			"zoo-7:1:2:observer;2181", "zoo-7:1", "zoo-7:2", "zoo-7:2181"},
		{"server.2=[::1]:5:6;0.0.0.0:9",
			EnsembleServer{Number: 2, Host: "::1", QuorumPort: 5, ElectionPort: 6, ClientHost: "0.0.0.0", ClientPort: 9},
			"[::1]:5:6:participant;0.0.0.0:9", "[::1]:5", "[::1]:6", "[::1]:9"},
		{"server.0=a:5:6", EnsembleServer{Host: "a", QuorumPort: 5, ElectionPort: 6}, "a:5:6:participant", "a:5", "a:6", ""},
		{"server.4=a:5:6;[fe80::1]:7",
			EnsembleServer{Number: 4, Host: "a", QuorumPort: 5, ElectionPort: 6, ClientHost: "fe80::1", ClientPort: 7},
			"a:5:6:participant;[fe80::1]:7", "a:5", "a:6", "[fe80::1]:7"},
		{"server.5=a:1:2:observer|[::2]:3:4:observer;2181;[::]:2281",
			EnsembleServer{Number: 5, Host: "a", QuorumPort: 1, ElectionPort: 2, Observer: true, ClientPort: 2181,
				Others: []EnsembleAddress{{"::2", 3, 4}}, SecureHost: "::", SecurePort: 2281},
			"a:1:2|[::2]:3:4:observer;2181;[::]:2281", "a:1", "a:2", "a:2181"},
		{"server.6=a:1:2;;2281", EnsembleServer{Number: 6, Host: "a", QuorumPort: 1, ElectionPort: 2, SecurePort: 2281},
			"a:1:2:participant;;2281", "a:1", "a:2", ""},
	} {
		got, err := ParseEnsembleServer(test.line)
		if err != nil || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%q: got %+v, %v; want %+v", test.line, got, err, test.want)
		}
		if got.String() != test.formatted || got.QuorumAddress() != test.quorumAddr || got.ElectionAddress() != test.electionAddr ||
			got.ClientAddress() != test.clientAddr {
			t.Errorf("%q: got %q, %q, %q, %q", test.line, got.String(), got.QuorumAddress(),
				got.ElectionAddress(), got.ClientAddress())
		}
		if again, err := ParseEnsembleServer(got.Line()); err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("%q parses as %+v, %v", got.Line(), again, err)
		}
	}
	for _, line := range []string{"", "server.=a:1:2", "server.-1=a:1:2", "server.x=a:1:2", "server.1=a",
		"server.1=a:1", "server.1=a:0:2", "server.1=a:1:99999", "server.1=a:1:2|", "server.1=a:1:2|b:1",
		"server.1=a:1:2:king", "server.1=a:1:2:observer:5", "server.1=:1:2", "server.1=a:1:2;0", "server.1=a:1:2;x",
		"server.1=a:1:2;1;x", "server.1=a:1:2;1;2;3", "server.1=[::g]:1:2", "server.1=[::1:1:2",
		"server.1=a b:1:2", "server.4294967296=a:1:2", "peer.1=a:1:2", "server.1=" + strings.Repeat("a", 256) + ":1:2",
		"server.1=a:1:2;" + strings.Repeat("a", 256) + ":3"} {
		if got, err := ParseEnsembleServer(line); !errors.Is(err, ErrEnsembleServer) {
			t.Errorf("%q: got %+v, %v; want an error", line, got, err)
		}
	}
}

func TestEnsemble(t *testing.T) {
	got, err := ParseEnsemble("server.1=a:1:2:participant;3\nserver.2=b:1:2:observer;3\nversion=100000000")
	if err != nil || len(got) != 2 || got[0].Number != 1 || !got[1].Observer {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := ParseEnsemble("server.1=a:1:2,server.2=b"); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}

func FuzzEnsemble(f *testing.F) {
	f.Add("server.1=[::1]:2888:3888:participant;0.0.0.0:2181,server.2=b:1:2")
	f.Fuzz(func(t *testing.T, text string) {
		var servers []EnsembleServer
		var err error
		if n := allocation.Bytes(func() { servers, err = ParseEnsemble(text) }); n > uint64(256*len(text)+64<<10) {
			t.Errorf("allocates %d for %d bytes", n, len(text))
		}
		for _, s := range servers {
			if again, e := ParseEnsembleServer(s.Line()); err != nil || e != nil || !reflect.DeepEqual(again, s) {
				t.Errorf("%+v formats as %q, which parses as %+v, %v", s, s.Line(), again, e)
			}
		}
	})
}
