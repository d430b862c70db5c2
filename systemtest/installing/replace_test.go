package installing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// ensembleSteps start Debian's service, with its number and server lines.
const ensembleSteps = `
echo %d >/var/lib/zookeeper/myid
printf 'tickTime=500\ninitLimit=20\nsyncLimit=10\ndataDir=/var/lib/zookeeper\nclientPort=2181\nadmin.enableServer=false\n%s' >/etc/zookeeper/conf/zoo.cfg
dpkg --extract /opt/zookeeperd.deb /
echo 'JAVA_OPTS="-Xmx128m -XX:TieredStopAtLevel=1"' >>/etc/default/zookeeper
systemctl daemon-reload
systemctl start zookeeper
`

// TestReplaceServices replaces the servers of an ensemble on one machine after the other, while a client writes. The
// first one also goes back once.
func TestReplaceServices(t *testing.T) {
	network.Need(t)
	space := network.NewNamespaces(t, 3, false)
	var lines string
	var addresses []string
	for i, s := range space.Specs() {
		lines += fmt.Sprintf(`server.%d=%s:2888:3888\n`, i+1, s.Host)
		addresses = append(addresses, s.Host+":2181")
	}
	var machines []*machine
	for i := range addresses {
		m := newZooKeeperMachine(t, fmt.Sprint("zk", i+1), space.Enter(i+1))
		m.run(fmt.Sprintf(ensembleSteps, i+1, lines))
		machines = append(machines, m)
	}
	serves := func(what, address string) {
		t.Helper()
		processes.Eventually(t, what+" serves at "+address, func() bool { return processes.Status(address, "Mode") != "" })
	}
	for _, address := range addresses {
		serves("ZooKeeper", address)
	}
	stop := keepWriting(t, addresses)
	steps := recipe(t, "Replace the servers")
	machines[0].follow(steps)
	serves("zabkeeper", addresses[0])
	machines[0].follow(recipe(t, "Go back before the switch"))
	machines[0].run("! grep -sx zabkeeper /proc/[0-9]*/comm")
	serves("ZooKeeper", addresses[0])
	for i, m := range machines {
		m.follow(steps)
		serves("zabkeeper", addresses[i])
	}
	stop()
	processes.Eventually(t, "zabkeeper runs everywhere", func() bool {
		out, err := processes.Run("status", addresses[0])
		return err == nil && !strings.Contains(out, "ZooKeeper")
	})
}
