package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestZkCliReconfigures changes the membership with ZooKeeper's shell.
func TestZkCliReconfigures(t *testing.T) {
	processes.NeedProgram(t, zkCli)
	c := processes.NewWith(t, 3, "super_digest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='\nadvertise_client_addresses = true")
	follower := c.Followers()[0].ID
	c.Plan(1)
	fourth := c.Join()
	c.AwaitServing(fourth)
	_, row, _ := strings.Cut(fourth.Word("self"), `"row":"`)
	row, _, _ = strings.Cut(row, `"`)
	runScript(t, fourth.Client, []scriptLine{
		{"reconfig -add " + row, "Insufficient permission"}, // it might be a forwarder
		{"addauth digest super:test", ""},
		{"reconfig -add " + row, row},
		{"config", row},
		{fmt.Sprintf("reconfig -remove %d", follower), "Committed new configuration:"},
		{"config -c", fourth.Client},
		{"reconfig -v 5 -remove 4", "version No is not valid"},
		{"reconfig -add server.7=bad", "Arguments are not valid"},
		{"ls /", "[zookeeper]"},
	})
	self := fourth.Word("self")
	if !strings.Contains(self, `"voter":true`) || strings.Contains(self, fmt.Sprintf(`"server.%d=`, follower)) {
		t.Errorf("the new server says about itself: %s", self)
	}
}
