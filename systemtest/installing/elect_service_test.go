package installing

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// mailer notes each TERM. It takes two seconds to shut down, and then ends by that signal, as most programs do.
const mailer = `#!/bin/sh
trap 'echo TERM >>/root/mailer.log; stopping=1' TERM
echo started >>/root/mailer.log
until [ "$stopping" ]; do sleep 0.1; done
sleep 2
trap - TERM
kill -TERM $$
`

const addClusterNames = `
for n in 1 2 3; do
	echo "127.0.1.$n n$n" >>/etc/hosts
	echo "$n 127.0.1.$n 7101 7201 2181" >>/root/nodes.txt
done
`

const startCluster = `
for n in 1 2 3; do
	systemd-run --quiet /usr/bin/zabkeeper serve --id $n --nodes /root/nodes.txt --data /root/data-$n
done
`

// systemdStartsMax is how often systemd starts a unit in quick succession before it gives up.
const systemdStartsMax = 5

// TestElectAsAService runs the manual's unit on a machine whose cluster starts late, and then stops it.
func TestElectAsAService(t *testing.T) {
	t.Parallel()
	network.Need(t)
	processes.NeedProgram(t, "systemd-nspawn")
	m := newMachine(t, "mailer", []string{"/"}, nil, "--resolv-conf=off", "--private-network",
		"--bind-ro="+processes.Binary+":/usr/bin/zabkeeper", "--", "--unit=basic.target")
	unit := fileOfPage(t, "../../docs/develop/locks-and-recipes.md", "mailer.service")
	require.NoError(t, os.WriteFile(filepath.Join(m.root, "etc/systemd/system/mailer.service"), []byte(unit), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(m.root, "usr/local/bin/mailer"), []byte(mailer), 0o755))
	property := func(name string) string {
		return strings.TrimSpace(m.run("systemctl show --value --property " + name + " mailer"))
	}
	log := func() string { return m.run("touch /root/mailer.log; cat /root/mailer.log") }

	m.run(addClusterNames + "systemctl enable --now mailer")
	processes.Within(t, 3*time.Minute, "systemd keeps restarting the candidate", func() bool {
		require.NotEqual(t, "failed", property("ActiveState"))
		restarts, _ := strconv.Atoi(property("NRestarts"))
		return restarts > systemdStartsMax
	})
	m.run(startCluster)
	processes.Within(t, startTimeout, "the mailer starts", func() bool { return log() != "" })

	m.run("systemctl stop mailer")
	require.Equal(t, "started\nTERM\n", log())
	require.Equal(t, "success", property("Result"))
}
