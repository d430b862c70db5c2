// Package launcher tests run3.sh and its neighbours with seeded sequences of what a user does: starts, kills, edits of the node
// table, and input files. After each start, exactly the table's servers must serve, with everything that was written.
package launcher

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 3, "the number of seeds; one with -short")
)

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

type row struct {
	number int
	ports  []int // server_port, leader_port and client_port
	words  string
}

func (r row) address() string { return fmt.Sprintf("127.0.0.1:%d", r.ports[2]) }

// user has a copy of the scripts, whose tables have free ports.
type user struct {
	*testing.T
	dir     string
	enter   []string // the command that enters the user's machine; nil for this one
	five    []row    // nodes5.txt, of which nodes3.txt has the first three
	rows    []row    // the table that was started last
	written string   // the data of /log
}

func newUser(t *testing.T) *user {
	u := &user{T: t, dir: t.TempDir()}
	processes.Must(t, "cp", "-R", "../../test_scripts", u.dir)
	require.NoError(t, os.Symlink(filepath.Dir(processes.Binary), filepath.Join(u.dir, "bin")))
	for number := 1; number <= 5; number++ {
		u.five = append(u.five, row{number: number, ports: processes.FreePorts(t, 3)})
	}
	u.writeTable("test_scripts/nodes3.txt", u.five[:3])
	u.writeTable("test_scripts/nodes5.txt", u.five)
	t.Cleanup(func() { u.try("test_scripts/kill.sh all KILL") })
	u.start("test_scripts/run3.sh && . run/env && zabkeeper create /log", u.five[:3])
	return u
}

func (u *user) try(line string) (string, error) {
	command := slices.Concat(u.enter, []string{"bash", "-c", line})
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = u.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + u.dir}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (u *user) do(line string) string {
	u.Helper()
	out, err := u.try(line)
	require.NoError(u, err, "%s\n%s", line, out)
	return out
}

// await repeats a line until it succeeds.
func (u *user) await(line string) {
	u.Helper()
	processes.Within(u, time.Minute, line, func() bool {
		_, err := u.try(line)
		return err == nil
	})
}

func (u *user) writeTable(name string, rows []row) {
	var text []byte
	for _, r := range rows {
		text = fmt.Appendf(text, "%d 127.0.0.1 %d %d %d %s\n", r.number, r.ports[0], r.ports[1], r.ports[2], r.words)
	}
	require.NoError(u, os.WriteFile(filepath.Join(u.dir, name), text, 0o600))
}

// start runs a line that starts the servers of these rows, checks them, and runs an input file.
func (u *user) start(line string, rows []row) {
	u.Log(line, rows)
	began := time.Now()
	u.do(line)
	u.Log("took", time.Since(began).Round(time.Second))
	u.rows = rows
	u.check()
	text := fmt.Sprintf("line at %d", len(u.written))
	u.do(". run/env && echo append log " + text + " >input.txt && zabkeeper cli <input.txt")
	u.written += text + "\n"
}

func (u *user) check() {
	var addresses []string
	for _, r := range u.rows {
		addresses = append(addresses, r.address())
	}
	require.ElementsMatch(u, addresses, strings.Split(u.do(`. run/env && printf %s "$ZABKEEPER_SERVERS"`), ","))
	require.Len(u, strings.Fields(u.do("ls run/*.pid")), len(u.rows))
	for _, r := range u.rows {
		require.Equal(u, u.written, u.do("bin/zabkeeper cli "+r.address()+" read log"))
		self, err := remote.AskSelf(u.Context(), r.address())
		require.NoError(u, err)
		require.EqualValues(u, cmp.Or(r.number, wire.NumberOfZero), self.Number)
		require.Equal(u, r.words != "role=observer", self.Voter)
		require.Len(u, self.Members, len(u.rows))
	}
}

// edit returns a table that differs in one respect. Its first row stays a voter.
func (u *user) edit(random *rand.Rand, rows []row) []row {
	rows = slices.Clone(rows)
	last := &rows[len(rows)-1]
	other := &rows[random.IntN(len(rows))]
	switch random.IntN(8) {
	case 0:
		rows = append(rows, row{number: last.number + 1, ports: processes.FreePorts(u, 3)})
	case 1:
		rows = rows[:1+random.IntN(len(rows))]
	case 2:
		other.ports = processes.FreePorts(u, 3)
	case 3:
		last.ports, other.ports = other.ports, last.ports
	case 4:
		last.number++
	case 5:
		other.words = []string{"", "role=observer", "weight=3", "priority=5"}[random.IntN(4)]
		rows[0].words = ""
	case 6:
		for i := range rows {
			rows[i].ports = processes.FreePorts(u, 3)
		}
	case 7:
		for i := range rows {
			rows[i].number += 10
		}
	}
	return rows
}

func (u *user) step(random *rand.Rand) {
	one := fmt.Sprint(u.rows[random.IntN(len(u.rows))].number)
	if kills := []string{"all", "all KILL", "leader", one, one + " STOP"}; random.IntN(3) > 0 {
		u.Log(u.do("test_scripts/kill.sh " + kills[random.IntN(len(kills))]))
	}
	switch random.IntN(8) {
	case 0:
		u.start("test_scripts/try.sh", u.five[:3])
	case 1:
		u.start(". test_scripts/run3.sh", u.five[:3])
	case 2:
		u.start("test_scripts/run5.sh", u.five)
	default:
		rows := u.rows
		for range 1 + random.IntN(2) {
			rows = u.edit(random, rows)
		}
		u.writeTable("mine.txt", rows)
		u.start("test_scripts/run3.sh mine.txt", rows)
	}
}

func TestSequences(t *testing.T) {
	t.Parallel()
	count, steps := *seeds, 6
	if testing.Short() {
		count, steps = 1, 3
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			u := newUser(t)
			random := rand.New(rand.NewPCG(seed, 0))
			for range steps {
				u.step(random)
			}
		})
	}
}

func TestFailedStarts(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	rows := []row{{number: 9, ports: processes.FreePorts(t, 3)}}
	u.writeTable("mine.txt", rows)

	other, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", rows[0].ports[1]))
	require.NoError(t, err)
	out, err := u.try("test_scripts/run3.sh mine.txt")
	require.NoError(t, other.Close())
	require.Error(t, err)
	require.Contains(t, out, "is in use")
	u.check()

	// A failed change is undone, and then one is repeated. Neither needs a new cluster.
	for _, table := range [][]row{u.five[:3], u.five} {
		out, err = u.try("ZABKEEPER_FLAGS=--mistake test_scripts/run5.sh")
		require.Error(t, err, out)
		u.start(fmt.Sprintf("test_scripts/run%d.sh", len(table)), table)
		require.NoDirExists(t, filepath.Join(u.dir, "run/retired/source"))
	}

	// Server 1 lacks the last write, and the change fails after the data directories have been moved.
	u.do("test_scripts/kill.sh 1 && . run/env && zabkeeper cli append log late")
	u.written += "late\n"
	out, err = u.try("ZABKEEPER_FLAGS=--mistake test_scripts/run3.sh mine.txt")
	require.Error(t, err)
	require.Contains(t, out, "unknown flag")
	u.start("test_scripts/run3.sh mine.txt", rows)
}

func TestUpgradeKeepsClusterAndFlags(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.do(`test_scripts/kill.sh all && printf '%s\n' 'enforce_auth = ["sasl"]' 'sasl.users.a = "b"' >logins.toml`)
	u.do("ZABKEEPER_FLAGS='--config logins.toml' test_scripts/run3.sh")

	// These are the files of 0.8.0's launcher.
	u.do(`echo "$PWD/test_scripts/nodes3.txt" | tee run/table run/?.table`)
	require.Contains(t, u.do("test_scripts/run3.sh"), "server 1 restarts")
	require.NoDirExists(t, filepath.Join(u.dir, "run/retired"))
	require.Contains(t, u.do(". run/env && zabkeeper get /log --auth sasl:a:b"), u.written)
	out, err := u.try(". run/env && zabkeeper get /log")
	require.Error(t, err, out)

	out = u.do("test_scripts/kill.sh 1 && ZABKEEPER_FLAGS='--config logins.toml --faults none' test_scripts/run3.sh")
	require.Contains(t, out, "different $ZABKEEPER_FLAGS")
	out = u.do("test_scripts/run3.sh test_scripts/nodes3.txt run --tls certificates")
	require.Contains(t, out, "ignoring the arguments")
}

func TestServersStartFromSeparateTerminals(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.do("test_scripts/kill.sh all")
	u.start("echo 1 2 3 | xargs -n 1 -P 3 bash test_scripts/start_servers.sh test_scripts/nodes3.txt run", u.five[:3])
}

// refuse runs a line that must fail with a message.
func (u *user) refuse(line, message string) {
	u.Helper()
	out, err := u.try(line)
	require.Error(u, err, out)
	require.Contains(u, out, message)
}

func TestEqualAndRefusedTablesChangeNothing(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	before := u.do("cat run/*.pid run/table.copy")
	const run = " test_scripts/nodes3.txt >mine.txt && test_scripts/run3.sh mine.txt"
	u.refuse("sed s/127.0.0.1/203.0.113.1/"+run, "no row of mine.txt")
	u.refuse("sed 3s/127.0.0.1/203.0.113.1/"+run, "mixes loopback with other machines")
	u.do("sed 's/^/0/; s/$/weight=1/'" + run)
	require.Contains(t, u.do("ZABKEEPER_FLAGS='--faults none' test_scripts/run3.sh"), "different $ZABKEEPER_FLAGS")
	require.Equal(t, before, u.do("cat run/*.pid run/table.copy"))
}

func TestNoTreeIsMixedUpOrDeleted(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.writeTable("four.txt", u.five[3:4])
	u.writeTable("five.txt", u.five[4:])
	u.do("test_scripts/run3.sh four.txt other && DATA=other test_scripts/kill.sh && mv other/4 other/4.table run")
	u.refuse("test_scripts/run3.sh five.txt", "belong to different clusters")
	u.start("test_scripts/run3.sh", u.five[:3])

	u.do("mkdir run/retired && mv run/4 run/retired/source")
	before := u.do("bin/zabkeeper backup verify run/retired/source")
	u.start("test_scripts/run3.sh five.txt", u.five[4:])
	require.Equal(t, before, u.do("bin/zabkeeper backup verify run/retired/source.1"))
}

func TestServersEndWithTheirDirectory(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.do("test_scripts/kill.sh 2 STOP && mv run renamed")
	for _, r := range u.rows {
		require.Eventually(t, func() bool {
			listener, err := net.Listen("tcp", r.address())
			return err == nil && listener.Close() == nil
		}, time.Minute, 50*time.Millisecond, "server %d still runs", r.number)
	}
	require.NotEmpty(t, u.do("DATA=renamed test_scripts/kill.sh"))
	u.start("mv renamed run && test_scripts/run3.sh", u.rows)
}
