package installing

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// ensembleSteps start a ZooKeeper as a service, with its number, server lines and command.
const ensembleSteps = `
ln -sf /bin/true /usr/bin/mandb # dpkg would index all manual pages of this machine
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/fast
rm -f /var/lib/zookeeper/myid
echo %d >/var/lib/zookeeper/myid
printf 'tickTime=500\ninitLimit=20\nsyncLimit=10\ndataDir=/var/lib/zookeeper\nclientPort=2181\nadmin.enableServer=false\n%s' >/etc/zookeeper/conf/zoo.cfg
printf '[Service]\nUser=zookeeper\nExecStart=%s /etc/zookeeper/conf/zoo.cfg\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/zookeeper.service
systemctl enable --now zookeeper
`

// replaceSteps are the commands of docs/migrate/migrating.md.
const replaceSteps = `
dpkg --install /opt/zabkeeper.deb
setpriv --reuid zookeeper --regid zookeeper --init-groups zabkeeper config check --zoocfg /etc/zookeeper/conf/zoo.cfg
systemctl stop zookeeper
systemctl disable zookeeper
systemctl enable --now zabkeeper-zookeeper
`

// TestReplaceServices replaces the services of an ensemble on one machine after the other, while a client writes.
func TestReplaceServices(t *testing.T) {
	processes.NeedProgram(t, "systemd-nspawn")
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	network.Need(t)
	packaged := packageOf(t, buildPackages(t), "deb")
	space := network.NewNamespaces(t, 3, false)
	var lines string
	var addresses []string
	for i, s := range space.Specs() {
		lines += fmt.Sprintf(`server.%d=%s:2888:3888\n`, i+1, s.Host)
		addresses = append(addresses, s.Host+":2181")
	}
	java := strings.Join(compatibility.Java("", "-Xmx128m", "-XX:TieredStopAtLevel=1"), " ")
	var machines []*machine
	for i := range addresses {
		m := newMachine(t, fmt.Sprint("zk", i+1), []string{"/"}, space.Enter(i+1), "--", "--unit=basic.target")
		processes.Must(t, "cp", packaged, filepath.Join(m.root, "opt/zabkeeper.deb"))
		m.run(fmt.Sprintf(ensembleSteps, i+1, lines, java))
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
	for i, m := range machines {
		m.run(replaceSteps)
		serves("zabkeeper", addresses[i])
	}
	stop()
	processes.Eventually(t, "zabkeeper runs everywhere", func() bool {
		out, err := processes.Run("status", addresses[0])
		return err == nil && !strings.Contains(out, "ZooKeeper")
	})
}
