package launcher

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// natRules give machine N its public address. Networks differ, so only machine 2 can reach its own.
const natRules = `table ip nat%[1]d {
	chain inbound {
		type nat hook prerouting priority dstnat
		ip daddr 203.0.113.1%[1]d ip saddr 10.0.0.1%[1]d ip saddr != 10.0.0.12 drop
		ip daddr 203.0.113.1%[1]d dnat to 10.0.0.1%[1]d
	}
	chain outbound {
		type nat hook postrouting priority srcnat
		ip saddr 10.0.0.1%[1]d snat to 203.0.113.1%[1]d
	}
}
`

// bootScript is the first process of machine $1. It ends, and all others with it, when its input is closed.
const bootScript = `hostname node$1
echo "127.0.0.1 localhost
127.0.1.1 node$1" >hosts$1
for n in 0 1 2; do [ $n = $1 ] || echo "203.0.113.1$n node$n" >>hosts$1; done
mount --bind hosts$1 /etc/hosts
ip route add default via 10.0.0.1
echo 0 | tee /proc/sys/net/ipv4/conf/*/accept_redirects >/dev/null
echo $(($1 == 1)) >/proc/sys/net/ipv4/ip_nonlocal_bind
echo ready
cat
exit`

// rentMachines returns a user without root on each of four machines behind NAT. They share one clone, as on NFS.
func rentMachines(t *testing.T, table string) (machines []*user) {
	lacking := processes.Lacking("ip", "nft", "unshare", "nsenter", "setpriv")
	processes.Need(t, lacking, lacking == "")
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "nodes.txt"), []byte(table), 0o600))
	processes.Must(t, "cp", "-R", "../../test_scripts", dir)
	processes.Must(t, "install", "-D", processes.Binary, filepath.Join(dir, "bin/zabkeeper"))
	processes.Must(t, "chown", "-R", "65534", filepath.Dir(dir))

	networks := network.Apart(t, "10.0.0.1/24", "10.0.0.10/24", "10.0.0.11/24", "10.0.0.12/24", "10.0.0.13/24")
	router := &user{T: t, dir: dir, enter: networks[0]}
	router.do("echo 1 >/proc/sys/net/ipv4/ip_forward")
	for n, enter := range networks[1:] {
		router.do("nft -f - <<<'" + fmt.Sprintf(natRules, n) + "'")
		machines = append(machines, &user{T: t, dir: dir, enter: boot(t, enter, dir, n)})
	}
	return machines
}

// boot starts a machine with its own name and processes, and returns the command that enters it.
func boot(t *testing.T, enterNetwork []string, dir string, n int) []string {
	unshare := strings.Fields("unshare --uts --pid --fork --kill-child --mount-proc bash -ec")
	command := slices.Concat(enterNetwork, unshare, []string{bootScript, "boot", fmt.Sprint(n)})
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	in, out := processes.Pipes(t, cmd)
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})
	_, err := fmt.Fscanf(out, "ready\n")
	require.NoError(t, err)
	return strings.Fields(fmt.Sprintf("nsenter -t %d --net --uts --mount --wd --pid=/proc/%[1]d/ns/pid_for_children "+
		"setpriv --reuid=65534 --regid=65534 --clear-groups", cmd.Process.Pid))
}

// startTogether runs one line on each of the first machines, because a start waits for the others.
func startTogether(machines []*user, lines ...string) {
	var all sync.WaitGroup
	for n, line := range lines {
		all.Go(func() {
			out, err := machines[n].try(line)
			assert.NoError(machines[n], err, out)
			assert.Contains(machines[n], out, fmt.Sprintf("server %d started", n))
			assert.Regexp(machines[n], fmt.Sprintf(`(?m)^%d \S+ +(leader|follower)`, n), out)
		})
	}
	all.Wait()
	require.False(machines[0], machines[0].Failed())
}

// advice runs a line that must fail, and returns the command with which its message ends.
func (u *user) advice(line string, number int) string {
	out, err := u.try(line)
	require.Error(u, err, out)
	command := strings.TrimSpace(out[strings.LastIndex(out, ":")+1:])
	require.Contains(u, command, "--id", out)
	return strings.ReplaceAll(command, "NUMBER", fmt.Sprint(number))
}

const publicTable = `0  203.0.113.10  7101  7201  2181
1  203.0.113.11  7101  7201  2181
2  203.0.113.12  7101  7201  2181
`

func TestTableFromZeroBehindNAT(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/node-table.md")
	require.NoError(t, err)
	documented := func(text string) string {
		require.Contains(t, string(page), text)
		return text
	}
	start := func(n int) string { return documented(fmt.Sprint("./test_scripts/run3.sh nodes.txt --id ", n)) }
	machines := rentMachines(t, documented(publicTable))
	client := machines[3]

	startTogether(machines, start(0), machines[1].advice("./test_scripts/run3.sh nodes.txt", 1), start(2))
	client.refuse(start(0), "server 0 already runs")
	client.do(documented(`printf 'create list\nappend list bread\n' >input.txt`))
	client.do(documented("bin/zabkeeper cli 203.0.113.10 2181 <input.txt"))

	client.refuse("echo start | bin/zabkeeper cli 203.0.113.10 2181", "servers elect a leader by themselves")
	machines[0].do("bin/zabkeeper cli 127.0.0.1 2181 elect-leader --to 0")
	for _, machine := range machines[:3] { // the leader's machine cannot reach its own public address
		machine.do("bin/zabkeeper backup create backups localhost:2181")
	}
	machines[1].refuse("./test_scripts/kill.sh leader", "server 0 leads at 203.0.113.10:2181")
	require.Contains(t, machines[0].do(documented("./test_scripts/kill.sh leader")), "server 0: KILL")
	machines[1].refuse(start(0), "run 'kill.sh 1' first")
	client.await("bin/zabkeeper status --nodes nodes.txt")
	client.do("bin/zabkeeper cli 203.0.113.11 2181 append list milk")
	startTogether(machines, start(0))
	require.Regexp(t, `(?m)^0 \S+ +(leader|follower)`, machines[0].do(". run/env && zabkeeper status"))
	read := documented("bin/zabkeeper cli 203.0.113.10 2181 read list")
	require.Equal(t, "bread\nmilk\n", client.do(read))

	for n, machine := range machines[:3] {
		require.Regexp(t, fmt.Sprintf(`^server %d: TERM .*\n$`, n), machine.do("./test_scripts/kill.sh"))
	}
	startTogether(machines, start(0), start(1), start(2))
	require.Equal(t, "bread\nmilk\n", client.do(read))

	client.refuse("bin/zabkeeper node remove 0 --server 203.0.113.11:2181", "permission denied")
	machines[2].do("bin/zabkeeper cli 203.0.113.12 2181 ls /")
	local := documented("--server 127.0.0.1:2181")
	require.Contains(t, machines[2].do("bin/zabkeeper node remove 0 "+local), "2 voters")
	require.Contains(t, machines[1].do("bin/zabkeeper node add 203.0.113.10:2181 "+local), "3 voters")
}

func TestAdviceForOwnNamesOnLoopback(t *testing.T) {
	t.Parallel()
	machines := rentMachines(t, strings.ReplaceAll(publicTable, "203.0.113.1", "node"))
	var lines []string
	for n, machine := range machines[:3] {
		lines = append(lines, machine.advice("./test_scripts/run3.sh nodes.txt", n))
	}
	startTogether(machines, lines...)
	machines[3].do("bin/zabkeeper cli node0 2181 create list")
}

func TestRowsOfALocalRoute(t *testing.T) {
	t.Parallel()
	machine := rentMachines(t, strings.ReplaceAll(publicTable, "203.0.113.", "10.7.0."))[1] // it has ip_nonlocal_bind
	machine.refuse("./test_scripts/run3.sh nodes.txt", "--id")
	asRoot := machine.enter[:slices.Index(machine.enter, "setpriv")]
	processes.Must(t, slices.Concat(asRoot, strings.Fields("ip route add local 10.7.0.0/24 dev lo"))...)
	machine.do("./test_scripts/run3.sh nodes.txt")
	machine.do("bin/zabkeeper cli 10.7.0.12 2181 create list")
}

func TestAdviceOfServeBehindNAT(t *testing.T) {
	t.Parallel()
	machines := rentMachines(t, publicTable)
	for n, flags := range []string{"--id 0 --data zero", "", "--data two"} {
		command := machines[n].advice("bin/zabkeeper serve --nodes nodes.txt "+flags+" >/dev/null", n)
		machines[n].do(command + " >/dev/null 2>&1 &")
	}
	machines[3].await("bin/zabkeeper cli 203.0.113.10 2181 ls /")
}
