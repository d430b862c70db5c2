package members

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The values of /whose in the cluster that a command is given, and in the one beside it.
const (
	namedValue = "of-the-named-cluster"
	otherValue = "of-the-other-cluster"
)

// use says how to run a command. One that is not listed runs without arguments, and must succeed.
type use struct {
	args    string // SERVER stands for the given address, and PORT1 to PORT3 for free ports
	input   string
	until   string // the output after which the command is stopped; "" if it ends by itself
	mayFail bool   // it needs more than a client port, or something that the test lacks
}

var uses = map[string]use{
	"append":         {args: "/a x"},
	"backup create":  {args: "backups", mayFail: true},
	"backup restore": {args: "--replace seed"},
	"balance":        {args: "--listen 127.0.0.1:PORT1", until: "serving clients"},
	"bench":          {args: "-d 50ms --warmup 0s -c 1 -n 1 -r 100"},
	"chat":           {args: "--room r --name n", input: "hello\n"},
	"cli":            {input: "get /whose\nset /a x\n"},
	"config check":   {args: "--nodes nodes.txt"},
	"config show":    {mayFail: true},
	"cp":             {args: "/whose /copied"},
	"create":         {args: "/created"},
	"delete":         {args: "/a"},
	"deleteall":      {args: "/a"},
	"delquota":       {args: "/whose", mayFail: true},
	"diff":           {args: "SERVER SERVER"},
	"edit":           {args: "/whose", mayFail: true},
	"elect":          {args: "/election true"},
	"elect-leader":   {args: "--to 9", mayFail: true},
	"fault":          {args: "none", mayFail: true},
	"find":           {args: "/"},
	"follow":         {args: "SERVER", mayFail: true},
	"get":            {args: "/whose"},
	"getAcl":         {args: "/whose"},
	"import":         {args: "/imported", input: `{"path":"/","text":"x"}`},
	"lead":           {args: "ensemble.txt --at 127.0.0.1:PORT2:PORT3", until: "server.0=", mayFail: true},
	"listquota":      {args: "/whose", mayFail: true},
	"lock":           {args: "/lock true"},
	"migrate":        {args: "SERVER", mayFail: true},
	"multi":          {input: "set /a x\n"},
	"mv":             {args: "/a /moved"},
	"node add":       {args: "--observer --timeout 2s 3", mayFail: true},
	"node remove":    {args: "--timeout 2s 3", mayFail: true},
	"node replace":   {args: "--timeout 2s SERVER", mayFail: true},
	"put":            {args: "/a x"},
	"read":           {args: "/whose"},
	"set":            {args: "/a x"},
	"setAcl":         {args: "/a world:anyone:cdrwa"},
	"setquota":       {args: "-n 100 /whose"},
	"stat":           {args: "/whose"},
	"top end":        {args: "192.0.2.1", mayFail: true},
	"top owner":      {args: "/whose", mayFail: true},
	"top release":    {args: "192.0.2.1", mayFail: true},
	"top slow":       {args: "192.0.2.1", mayFail: true},
	"trace":          {until: "tracing server"},
	"undo":           {args: "--yes /a"},
	"watch":          {args: "--initial /whose -- cat", until: "-cluster"},
	"word":           {args: "srvr"},
}

// commandsWithServer returns the commands of the generated reference that have the flag --server.
func commandsWithServer(t *testing.T) (names []string) {
	page, err := os.ReadFile("../../docs/reference/commands.md")
	require.NoError(t, err)
	const last = "node remove" // it completes a half-started copy
	for _, heading := range regexp.MustCompile(`(?m)^### zabkeeper (.+)$`).FindAllStringSubmatch(string(page), -1) {
		name := heading[1]
		if _, err := processes.Run(append(strings.Fields(name), "--server=x", "--help")...); err == nil && name != last {
			names = append(names, name)
		}
	}
	require.Contains(t, names, "status")
	return append(names, last)
}

// TestCommandsStayWithTheNamedCluster gives every command a server whose list of members leads to another cluster.
func TestCommandsStayWithTheNamedCluster(t *testing.T) {
	t.Parallel()
	commands := commandsWithServer(t)
	for name, prepare := range map[string]func(*testing.T) (string, *processes.Cluster){
		"forwarded port": func(t *testing.T) (string, *processes.Cluster) { return twins(t, 3, "127.0.0.1") },
		"container":      func(t *testing.T) (string, *processes.Cluster) { return twins(t, 1, "localhost") },
		"staging copy":   halfStartedCopy,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			given, other := prepare(t)
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(dir+"/nodes.txt", []byte("1 127.0.0.1 3001 3002 3003\n"), 0o600))
			require.NoError(t, os.WriteFile(dir+"/ensemble.txt", []byte("server.1=127.0.0.1:1:2;127.0.0.1:3\n"), 0o600))
			beside := other.Servers[0].Client
			run(t, "put", "--server", beside, "/whose", namedValue)
			run(t, "backup", "create", dir+"/seed", beside)
			run(t, "put", "--server", beside, "/whose", otherValue)
			run(t, "put", "--server", given, "/whose", namedValue)
			before := other.LastZxid()
			for _, command := range commands {
				run(t, "put", "--server", given, "/a", command) // a new value, which undo can take back
				output := runWithServer(t, dir, command, given)
				if after := other.LastZxid(); uint32(after) != 0 { // on a busy machine, it may have begun a new epoch
					assert.LessOrEqual(t, after, before, "%s has written to the other cluster: %s", command, output)
					before = max(before, after)
				}
				assert.NotContains(t, output, otherValue, command)
				assert.NotContains(t, output, "two_clusters", command)
				if name != "staging copy" && (command == "status" || command == "node list") {
					assert.NotContains(t, output, "down", command)
				}
			}
		})
	}
}

// runWithServer runs a command, and returns its output and the data that it has fetched.
func runWithServer(t *testing.T, dir, command, given string) string {
	u := uses[command]
	ports := processes.FreePorts(t, 3)
	words := strings.NewReplacer("SERVER", given, "PORT1", fmt.Sprint(ports[0]), "PORT2", fmt.Sprint(ports[1]), "PORT3", fmt.Sprint(ports[2]))
	cmd := exec.Command(processes.Binary, strings.Fields(words.Replace(command+" --server SERVER "+u.args))...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "ZABKEEPER_AUTH=digest:super:test", "VISUAL=cat", "EDITOR=cat")
	cmd.Stdin = strings.NewReader(u.input)
	log := filepath.Join(dir, command+".log")
	p, err := process.Start(cmd, log)
	require.NoError(t, err)
	defer p.End(time.Minute)
	var output string
	var ended bool
	processes.Eventually(t, command+" is done", func() bool {
		ended = p.Ended()
		text, _ := os.ReadFile(log)
		output = string(text)
		return ended || u.until != "" && strings.Contains(output, u.until)
	})
	if u.mayFail {
		t.Logf("%s: %.600s", command, output)
	}
	if ended && !cmd.ProcessState.Success() {
		assert.True(t, u.mayFail, "%s has failed; if it is new, add its arguments to uses: %s", command, output)
		return output
	}
	switch command {
	case "backup create":
		output += run(t, "backup", "show", dir+"/backups")
	case "balance":
		for range 6 { // each client may get another server
			output += run(t, "get", "--server", fmt.Sprint("127.0.0.1:", ports[0]), "/whose")
		}
	}
	return output
}

// ensembleAt prepares servers with a zoo.cfg, which a follower can join without a token.
func ensembleAt(t *testing.T, specs []processes.Spec, host string) *processes.Cluster {
	const settings = "clientPortAddress=127.0.0.1\nadmin.enableServer=false\nreconfigEnabled=true\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n" +
		"DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=\n"
	c := processes.Empty(t)
	for i, spec := range specs {
		c.Add(i+1, spec)
	}
	lines := strings.ReplaceAll(processes.ServerLines(c.Servers...), "127.0.0.1", host)
	for _, s := range c.Servers {
		c.WriteZooCfg(s, fmt.Sprintf("dataDir=%s\nclientPort=%d\n", s.Data, s.Ports[2])+settings+lines)
	}
	return c
}

// twins starts two clusters with the same addresses. given is a forwarded port of the far one, and leads to a follower if there is one.
func twins(t *testing.T, size int, host string) (given string, other *processes.Cluster) {
	far := newFarNetwork(t)
	specs := processes.Loopback(t, size)
	other = ensembleAt(t, specs, host)
	other.StartAll()
	named := ensembleAt(t, specs, host)
	for _, s := range named.Servers {
		s.Args = slices.Concat(far.enter, s.ZabkeeperArgs(processes.Binary))
		s.Client = far.forward(t, s.Client)
	}
	named.StartAll()
	if size == 1 {
		return named.Servers[0].Client, other
	}
	return named.Followers()[0].Client, other
}

// halfStartedCopy starts two of three copies. They serve clients, but still store the addresses of their originals.
func halfStartedCopy(t *testing.T) (given string, original *processes.Cluster) {
	original = ensembleAt(t, processes.Loopback(t, 3), "127.0.0.1")
	original.StartAll()
	original.Settle()
	processes.KillTogether(original.Servers...)
	copies := ensembleAt(t, processes.Loopback(t, 3), "127.0.0.1")
	for i, s := range copies.Servers[:2] {
		processes.Must(t, "cp", "-aT", original.Servers[i].Data, s.Data)
		copies.Start(s)
	}
	original.StartAll()
	copies.AwaitServing(copies.Servers[:2]...)
	require.Contains(t, copies.Servers[0].Word("self"), `"elsewhere"`)
	return copies.Servers[0].Client, original
}
