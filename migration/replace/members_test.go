package replace

import (
	"errors"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/zab"
)

func TestChangedMembers(t *testing.T) {
	members := []zab.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3}}
	const two = "server.1=a:1:2:participant;0.0.0.0:3\nserver.2=b:1:2:participant;0.0.0.0:3\n"
	for text, wrong := range map[string]bool{
		"": false,
		two + "server.3=c:1:2:observer\nversion=100000003": false,
		two + "version=0":         false, // from the start of a ZooKeeper with an older zoo.cfg
		two + "version=100000003": true,
		two + "server.3=c:1:2:participant\nversion=100000003":                          true,
		two + "server.4=c:1:2:observer\nversion=100000003":                             true,
		two + "server.3=c:1:2:observer\nserver.4=c:1:2:participant\nversion=100000003": true,
	} {
		err := checkMembers(text, members, standin.Numbering{})
		if errors.Is(err, errMembers) != wrong || wrong && !strings.Contains(err.Error(), " server.1=a:1:2:participant;0.0.0.0:3, server.2=") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
